// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/goddard-mq/goddard/client"
)

// A deployment creates a topic and a consumer group, and lets the group begin with new messages.
func ExampleAdmin_CreateGroup() {
	ctx := context.Background()
	admin, err := client.NewAdmin(client.NameServers(nameServer))
	if err != nil {
		log.Fatal(err)
	}
	defer admin.Close()

	err = admin.CreateTopicWith(ctx, "claims", 4, client.Attributes{"reserve.time": "168"})
	if err != nil && !errors.Is(err, client.ErrExists) {
		log.Fatal(err)
	}
	err = admin.CreateGroup(ctx, "assessors", client.GroupSettings{MaxRetries: new(5)})
	if err != nil && !errors.Is(err, client.ErrExists) {
		log.Fatal(err)
	}
	if _, err := admin.ResetOffsets(ctx, "assessors", "claims", client.Latest()); err != nil {
		log.Fatal(err)
	}
	group, err := admin.Group(ctx, "assessors")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("retries:", group.MaxRetries)

	// Output:
	// retries: 5
}

// An administrator creates a user that may only send to one topic. The servers must have access control.
func ExampleAdmin_CreateUser() {
	ctx := context.Background()
	own := client.Credentials{AccessKey: "admin", SecretKey: os.Getenv("GODDARD_SECRET_KEY")}
	admin, err := client.NewAdmin(client.NameServers(nameServer), client.SignWith(own))
	if err != nil {
		log.Fatal(err)
	}
	defer admin.Close()

	keys, err := admin.CreateUser(ctx, "shop", client.RoleNone)
	if err != nil {
		log.Fatal(err)
	}
	if err := admin.Grant(ctx, "shop", client.TopicRight("orders", client.ActionPub)); err != nil {
		log.Fatal(err)
	}
	if err := os.WriteFile("shop.key", []byte(keys.SecretKey), 0o600); err != nil {
		log.Fatal(err)
	}
}
