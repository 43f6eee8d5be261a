// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Command package builds what a release consists of: binaries, Debian packages, a container image, a list of the included modules
// (SBOM) and checksums. It needs only Go and git. The same commit, version and Go release give the same files.
package main

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"debug/buildinfo"
	"flag"
	"fmt"
	"io"
	"log"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/CycloneDX/cyclonedx-go"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
)

const (
	module      = "github.com/goddard-mq/goddard"
	versionFile = "internal/cli/buildinfo/version.txt"
	imageUID    = 65532 // of the user in the image, as in distroless images
)

// release is what is built, and where.
type release struct {
	out     string
	version string
	commit  string    // set only if version is that of the source, which many commits share
	time    time.Time // of all files
}

func main() {
	log.SetFlags(0)
	r := release{}
	root := flag.String("root", ".", "directory of the source")
	flag.StringVar(&r.out, "out", "dist", "directory for the result; it must not exist")
	flag.StringVar(&r.version, "version", "", "version, such as v1.2.3 (default: from "+versionFile+")")
	archs := flag.String("arch", "amd64,arm64", "processors")
	program := flag.String("image-of", "", "absolute path of a static program; builds only its image, for this processor")
	flag.Parse()
	err := r.prepare(*root)
	switch {
	case err != nil:
	case *program != "":
		_, err = r.image(runtime.GOARCH, *program)
	default:
		err = r.build(strings.Split(*archs, ","))
	}
	if err != nil {
		log.Fatal("package: ", err)
	}
}

// prepare finds version and time, creates the directory for the result, and changes to that of the source.
func (r *release) prepare(root string) (err error) {
	if r.out, err = filepath.Abs(r.out); err != nil {
		return err
	}
	if err := os.Chdir(root); err != nil {
		return err
	}
	commit, err := git("log", "-1", "--format=%ct")
	if err != nil {
		return err
	}
	seconds, err := strconv.ParseInt(commit, 10, 64)
	if err != nil {
		return err
	}
	r.time = time.Unix(seconds, 0).UTC()
	if r.version == "" {
		text, err := os.ReadFile(versionFile)
		if err != nil {
			return err
		}
		r.version = "v" + strings.TrimSpace(string(text)) // as Go modules are named in the SBOM
		if r.commit, err = git("describe", "--always", "--dirty", "--abbrev=12", "--exclude=*"); err != nil {
			return err
		}
	}
	return os.Mkdir(r.out, 0o755)
}

func git(args ...string) (string, error) {
	out, err := exec.Command("git", args...).Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}

func (r *release) build(archs []string) error {
	help, err := os.MkdirTemp("", "goddard-help")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(help) }()
	if err := r.writeHelp(help); err != nil {
		return err
	}
	index := v1.ImageIndex(empty.Index)
	for _, arch := range archs {
		binary := r.path("linux_" + arch)
		if err := r.compile(arch, binary); err != nil {
			return err
		}
		if err := r.debian(arch, binary, help); err != nil {
			return fmt.Errorf("Debian package: %w", err)
		}
		image, err := r.image(arch, binary)
		if err != nil {
			return fmt.Errorf("image: %w", err)
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}},
		})
		if err := r.modules(binary); err != nil {
			return fmt.Errorf("SBOM: %w", err)
		}
	}
	// crane and skopeo expect one entry, here the index of the images for all processors.
	all, err := layout.Write(r.path("image"), empty.Index)
	if err == nil {
		err = all.AppendIndex(index)
	}
	if err != nil {
		return fmt.Errorf("image: %w", err)
	}
	return r.checksums()
}

// path returns the path of a result: goddard_1.2.3_SUFFIX.
func (r *release) path(suffix string) string {
	return filepath.Join(r.out, "goddard_"+strings.TrimPrefix(r.version, "v")+"_"+suffix)
}

func (r *release) compile(arch, binary string) error {
	ldflags := "-s -w"
	if r.commit == "" {
		ldflags += " -X " + module + "/internal/cli/buildinfo.release=" + r.version
	}
	cmd := exec.Command("go", "build", "-trimpath", "-tags", "timetzdata", "-ldflags", ldflags, "-o", binary, "./cmd/goddard")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH="+arch, "GOFLAGS=")
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("build for %s: %w", arch, err)
	}
	return os.Chtimes(binary, r.time, r.time)
}

// debian builds the package that deploy/deb/nfpm.yaml describes. The directory help has the files of writeHelp.
func (r *release) debian(arch, binary, help string) error {
	values := map[string]string{"ARCH": arch, "VERSION": debianVersion(r.exactVersion(), r.time), "BINARY": binary, "HELP": help}
	config, err := nfpm.ParseFileWithEnvMapping("deploy/deb/nfpm.yaml", func(key string) string { return values[key] })
	if err != nil {
		return err
	}
	info, err := config.Get("deb")
	if err != nil {
		return err
	}
	info = nfpm.WithDefaults(info)
	info.MTime = r.time
	packager, err := nfpm.Get("deb")
	if err != nil {
		return err
	}
	file, err := os.Create(r.path("linux_" + arch + ".deb"))
	if err != nil {
		return err
	}
	if err := packager.Package(info, file); err != nil {
		return err
	}
	return file.Close()
}

// image returns an image with the binary and the certificates of the public authorities, and writes it to a file for docker load.
func (r *release) image(arch, binary string) (v1.Image, error) {
	content, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	var files bytes.Buffer
	w := tar.NewWriter(&files)
	contents := map[string][]byte{"goddard": content, rootsFile: roots()}
	for _, h := range []tar.Header{
		{Name: "data/", Typeflag: tar.TypeDir, Mode: 0o755, Uid: imageUID, Gid: imageUID, ModTime: r.time},
		{Name: "tmp/", Typeflag: tar.TypeDir, Mode: 0o1777, ModTime: r.time},
		{Name: "etc/", Typeflag: tar.TypeDir, Mode: 0o755, ModTime: r.time},
		{Name: "etc/ssl/", Typeflag: tar.TypeDir, Mode: 0o755, ModTime: r.time},
		{Name: "etc/ssl/certs/", Typeflag: tar.TypeDir, Mode: 0o755, ModTime: r.time},
		{Name: rootsFile, Typeflag: tar.TypeReg, Mode: 0o644, ModTime: r.time},
		{Name: "goddard", Typeflag: tar.TypeReg, Mode: 0o755, ModTime: r.time},
	} {
		h.Size = int64(len(contents[h.Name]))
		if err := w.WriteHeader(&h); err != nil {
			return nil, err
		}
		if h.Size > 0 {
			if _, err := w.Write(contents[h.Name]); err != nil {
				return nil, err
			}
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil })
	if err != nil {
		return nil, err
	}
	image, err := mutate.Append(empty.Image, mutate.Addendum{Layer: layer, History: v1.History{Created: v1.Time{Time: r.time}, CreatedBy: module}})
	if err != nil {
		return nil, err
	}
	image, err = mutate.ConfigFile(image, r.imageConfig(arch, image))
	if err != nil {
		return nil, err
	}
	tag, err := name.NewTag("goddard:" + strings.ReplaceAll(strings.TrimPrefix(r.version, "v"), "+", "_"))
	if err != nil {
		return nil, err
	}
	return image, tarball.WriteToFile(r.path("linux_"+arch+".image.tar"), tag, image)
}

// imageConfig completes the configuration of an image. The ports of a container are reachable only if they are published.
func (r *release) imageConfig(arch string, image v1.Image) *v1.ConfigFile {
	c, _ := image.ConfigFile() // of an image in memory
	c = c.DeepCopy()
	c.Architecture, c.OS, c.Created = arch, "linux", v1.Time{Time: r.time}
	c.Config = v1.Config{
		User: fmt.Sprintf("%d:%d", imageUID, imageUID), WorkingDir: "/data",
		Entrypoint: []string{"/goddard"}, Cmd: []string{"server"},
		Env:          []string{"GODDARD_DATA=/data", "GODDARD_LISTEN=0.0.0.0"},
		Volumes:      map[string]struct{}{"/data": {}},
		ExposedPorts: map[string]struct{}{"9876/tcp": {}, "10911/tcp": {}, "10909/tcp": {}, "10912/tcp": {}, "8080/tcp": {}, "8081/tcp": {}},
		Labels: map[string]string{
			"org.opencontainers.image.title": "goddard", "org.opencontainers.image.version": r.version,
			"org.opencontainers.image.source": "https://" + module, "org.opencontainers.image.licenses": "Apache-2.0",
		},
	}
	return c
}

// modules writes the modules and the npm packages in a binary as a CycloneDX document.
func (r *release) modules(binary string) error {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return err
	}
	component := func(path, version string) cyclonedx.Component {
		purl := "pkg:golang/" + path + "@" + url.QueryEscape(version) // as in v2.0.0+incompatible
		return cyclonedx.Component{Type: cyclonedx.ComponentTypeLibrary, BOMRef: purl, Name: path, Version: version, PackageURL: purl}
	}
	// Go's vulnerability database, and so all scanners, call the standard library stdlib.
	components := []cyclonedx.Component{component("stdlib", goVersion(info.GoVersion))}
	for _, m := range info.Deps {
		if m.Replace != nil {
			m = m.Replace
		}
		components = append(components, component(m.Path, m.Version))
	}
	scripts, err := embeddedScripts()
	if err != nil {
		return err
	}
	components = append(components, scripts...)
	self := component(module, r.version)
	self.Type = cyclonedx.ComponentTypeApplication
	bom := cyclonedx.NewBOM()
	bom.Metadata = &cyclonedx.Metadata{Timestamp: r.time.Format(time.RFC3339), Component: &self}
	bom.Components = &components
	file, err := os.Create(binary + ".cdx.json")
	if err != nil {
		return err
	}
	if err := cyclonedx.NewBOMEncoder(file, cyclonedx.BOMFileFormatJSON).SetPretty(true).Encode(bom); err != nil {
		return err
	}
	return file.Close()
}

func (r *release) checksums() error {
	entries, err := os.ReadDir(r.out)
	if err != nil {
		return err
	}
	var lines []string
	for _, e := range entries {
		if e.IsDir() {
			continue
		}
		content, err := os.ReadFile(filepath.Join(r.out, e.Name()))
		if err != nil {
			return err
		}
		lines = append(lines, fmt.Sprintf("%x  %s\n", sha256.Sum256(content), e.Name()))
	}
	return os.WriteFile(filepath.Join(r.out, "SHA256SUMS"), []byte(strings.Join(lines, "")), 0o644)
}
