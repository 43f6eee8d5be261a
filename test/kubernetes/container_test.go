// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
)

// container is the file system, the environment and the network in which the processes of a pod run.
type container struct {
	pod     *podObject
	spec    *containerSpec
	image   *image
	root    string
	env     []string
	network *podNetwork
}

func newContainer(pod *podObject, images map[string]*image) (*container, error) {
	c := &container{pod: pod, spec: &pod.Spec.Containers[0], root: filepath.Join(workDir, pod.Metadata.UID)}
	c.image = images[c.spec.Image]
	if c.image == nil {
		return nil, fmt.Errorf("there is no image %s", c.spec.Image)
	}
	if err := c.readEnv(); err != nil {
		return nil, err
	}
	if err := c.mountRoot(); err != nil {
		return nil, err
	}
	var err error
	c.network, err = newPodNetwork()
	return c, err
}

// start starts a process in the container. The process is killed when ctx ends.
func (c *container) start(ctx context.Context, args []string, output io.Writer) (*exec.Cmd, error) {
	user := c.pod.Spec.SecurityContext
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = c.env
	cmd.Dir = c.image.Config.WorkingDir
	cmd.Stdout = output
	cmd.Stderr = output
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Chroot: c.root,
		Credential: &syscall.Credential{
			Uid:    uint32(user.RunAsUser),
			Gid:    uint32(user.RunAsGroup),
			Groups: []uint32{uint32(user.FSGroup)},
		},
	}
	return cmd, c.network.inside(func() error {
		if err := syscall.Unshare(syscall.CLONE_NEWUTS); err != nil {
			return err
		}
		if err := syscall.Sethostname([]byte(c.pod.Metadata.Name)); err != nil {
			return err
		}
		return cmd.Start()
	})
}

// run runs a process in the container, as a hook or "kubectl exec" does.
func (c *container) run(ctx context.Context, args []string, output io.Writer) error {
	cmd, err := c.start(ctx, args, output)
	if err != nil {
		return err
	}
	return cmd.Wait()
}

// mainCommand returns the command line of the container's main process.
func (c *container) mainCommand() []string {
	if c.spec.Args == nil {
		return slices.Concat(c.image.Config.Entrypoint, c.image.Config.Cmd)
	}
	return slices.Concat(c.image.Config.Entrypoint, c.spec.Args)
}

// reference matches the use of an earlier variable in the value of a variable.
var reference = regexp.MustCompile(`\$\(\w+\)`)

func (c *container) readEnv() error {
	c.env = slices.Clone(c.image.Config.Env)
	for _, from := range c.spec.EnvFrom {
		var s secret
		if err := c.get("secrets", from.SecretRef.Name, &s); err != nil {
			return err
		}
		for name, value := range s.Data {
			c.env = append(c.env, name+"="+string(value))
		}
	}
	earlier := map[string]string{}
	for _, v := range c.spec.Env {
		value, err := c.valueOf(v, earlier)
		if err != nil {
			return err
		}
		earlier["$("+v.Name+")"] = value
		c.env = append(c.env, v.Name+"="+value)
	}
	return nil
}

func (c *container) valueOf(v envVar, earlier map[string]string) (string, error) {
	switch from := v.ValueFrom; {
	case from == nil:
		return reference.ReplaceAllStringFunc(v.Value, func(name string) string { return earlier[name] }), nil
	case from.ConfigMapKeyRef != nil:
		var m configMap
		err := c.get("configmaps", from.ConfigMapKeyRef.Name, &m)
		return m.Data[from.ConfigMapKeyRef.Key], err
	case from.FieldRef.FieldPath == "metadata.name":
		return c.pod.Metadata.Name, nil
	case from.FieldRef.FieldPath == "spec.nodeName":
		return c.pod.Spec.NodeName, nil
	}
	return "", fmt.Errorf("the source of the variable %s is not supported", v.Name)
}

// get reads an object in the namespace of the pod.
func (c *container) get(kind, name string, result any) error {
	return get(pathOf(c.pod.Metadata.Namespace, kind, name), result)
}

// mountRoot creates the root directory from the files of the image, the volumes, and what a container runtime adds.
func (c *container) mountRoot() error {
	if out, err := exec.Command("cp", "--archive", "--link", c.image.dir, c.root).CombinedOutput(); err != nil {
		return fmt.Errorf("copy the image: %w: %s", err, out)
	}
	err := errors.Join(
		os.WriteFile(filepath.Join(c.root, "etc/resolv.conf"), []byte("nameserver "+gateway+"\n"), 0o644),
		os.WriteFile(filepath.Join(c.root, "etc/hosts"), []byte("127.0.0.1 localhost\n"), 0o644),
		c.mount(c.root, "/"),
		c.mount("/proc", "/proc"),
	)
	if err != nil {
		return err
	}
	for _, m := range c.spec.VolumeMounts {
		i := slices.IndexFunc(c.pod.Spec.Volumes, func(v volumeSpec) bool { return v.Name == m.Name })
		dir, err := c.volume(c.pod.Spec.Volumes[i])
		if err != nil {
			return fmt.Errorf("volume %s: %w", m.Name, err)
		}
		if err := c.mount(dir, m.MountPath); err != nil {
			return err
		}
	}
	if !c.spec.SecurityContext.ReadOnlyRootFilesystem {
		return nil
	}
	return syscall.Mount("", c.root, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, "")
}

func (c *container) mount(dir, at string) error {
	target := filepath.Join(c.root, at)
	if err := os.MkdirAll(target, 0o755); err != nil {
		return err
	}
	return syscall.Mount(dir, target, "", syscall.MS_BIND, "")
}

// volume returns the directory with the content of a volume.
func (c *container) volume(v volumeSpec) (string, error) {
	switch {
	case v.HostPath != nil:
		return v.HostPath.Path, nil
	case v.PersistentVolumeClaim != nil:
		return c.claimedVolume(v.PersistentVolumeClaim.ClaimName)
	case v.ConfigMap != nil:
		var m configMap
		if err := c.get("configmaps", v.ConfigMap.Name, &m); err != nil {
			return "", err
		}
		return writeVolume(m.Data, 0o644, c.pod.Spec.SecurityContext.FSGroup)
	case v.Secret != nil:
		var s secret
		if err := c.get("secrets", v.Secret.SecretName, &s); err != nil {
			return "", err
		}
		return writeVolume(s.Data, os.FileMode(v.Secret.DefaultMode), c.pod.Spec.SecurityContext.FSGroup)
	}
	return "", errors.New("this kind of volume is not supported")
}

// claimedVolume returns the directory of a claim. A new claim gets an empty file system in memory, of the requested
// size. As on a real volume, the top directory belongs to root and to the pod's fsGroup.
func (c *container) claimedVolume(name string) (string, error) {
	var claim struct {
		object
		Spec struct {
			Resources struct{ Requests struct{ Storage string } }
		}
	}
	if err := c.get("persistentvolumeclaims", name, &claim); err != nil {
		return "", err
	}
	dir := filepath.Join(workDir, claim.Metadata.UID)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	size := claim.Spec.Resources.Requests.Storage
	size = size[:len(size)-1] // Kubernetes writes 50Gi, and tmpfs 50G.
	options := fmt.Sprintf("size=%s,mode=2775,gid=%d", size, c.pod.Spec.SecurityContext.FSGroup)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, options); err != nil {
		return "", err
	}
	return dir, os.Mkdir(filepath.Join(dir, "lost+found"), 0o700)
}

// writeVolume returns a new directory with files that belong to root and to a group.
func writeVolume[T string | []byte](files map[string]T, mode os.FileMode, group int) (string, error) {
	dir, err := os.MkdirTemp(workDir, "volume")
	if err != nil {
		return "", err
	}
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(path, []byte(content), mode), os.Chown(path, 0, group)); err != nil {
			return "", err
		}
	}
	return dir, os.Chmod(dir, 0o755)
}
