// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"context"

	"github.com/goddard-mq/goddard/internal/environ"
)

type envKey struct{}

// WithEnv returns a context that makes commands use the network, the disk and the clock of env. See cli.WithEnv.
func WithEnv(ctx context.Context, env environ.Env) context.Context {
	return context.WithValue(ctx, envKey{}, env)
}

// EnvOf returns the environment from WithEnv, or else the real machine.
func EnvOf(ctx context.Context) environ.Env {
	env, _ := ctx.Value(envKey{}).(environ.Env)
	return env
}

// OwnsProcess reports whether the command is the only one in its process.
func OwnsProcess(ctx context.Context) bool { return ctx.Value(envKey{}) == nil }
