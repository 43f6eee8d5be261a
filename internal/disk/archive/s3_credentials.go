// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// credentialSource is a provider with its name for errors.
type credentialSource struct {
	credentials.Provider
	name string
}

// credentialSources returns the sources in the order in which they are tried. The metadata service of a virtual machine is asked
// only if the environment says so: elsewhere, its address may belong to anybody.
func credentialSources(l Location, getenv func(string) string, transport http.RoundTripper) ([]credentialSource, error) {
	if id := getenv("AWS_ACCESS_KEY_ID"); id != "" {
		return []credentialSource{{&credentials.Static{Value: credentials.Value{
			AccessKeyID: id, SecretAccessKey: getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: getenv("AWS_SESSION_TOKEN"), SignerType: credentials.SignatureV4,
		}}, "environment"}}, nil
	}
	list := []credentialSource{{&credentials.FileAWSCredentials{Filename: getenv("AWS_SHARED_CREDENTIALS_FILE"), Profile: getenv("AWS_PROFILE")}, "credentials file"}}
	role := &credentials.IAM{Client: &http.Client{Transport: transport, Timeout: requestTime}, Region: l.region}
	role.EKSIdentity.TokenFile, role.EKSIdentity.RoleARN = getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), getenv("AWS_ROLE_ARN")
	role.Container.CredentialsRelativeURI, role.Container.CredentialsFullURI = getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")
	switch {
	case role.EKSIdentity.TokenFile != "":
		role.Endpoint = cmp.Or(l.sts, getenv("AWS_ENDPOINT_URL_STS"))
		if _, ok := parseEndpoint(role.Endpoint); !ok && role.Endpoint != "" {
			return nil, errors.New("the STS endpoint is invalid: want https://HOST or http://HOST:PORT, without credentials")
		}
		list = append(list, credentialSource{role, "web identity at " + cmp.Or(role.Endpoint, "Amazon's STS (stsEndpoint in the URL names another)")})
	case role.Container.CredentialsRelativeURI != "" || role.Container.CredentialsFullURI != "":
		list = append(list, credentialSource{role, "role of the container"})
	case strings.EqualFold(getenv("AWS_EC2_METADATA_DISABLED"), "false"):
		list = append(list, credentialSource{role, "role of the machine"})
	}
	return list, nil
}

// credentialChain uses the first source that has credentials. The chain of the SDK drops the errors of its sources, and then sends
// requests without a signature. The SDK serializes the calls.
type credentialChain struct {
	sources []credentialSource
	current credentials.Provider
}

var errNoCredentials = errors.New("no credentials for S3 were found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY or AWS_PROFILE, " +
	"or AWS_EC2_METADATA_DISABLED=false for the role of the machine")

func (c *credentialChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	c.current = nil
	var causes []string
	outage := false
	for _, s := range c.sources {
		v, err := s.RetrieveWithCredContext(cc)
		if err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
			c.current = s.Provider
			return v, nil
		}
		_, unreachable := errors.AsType[*url.Error](err)
		outage = outage || unreachable
		causes = append(causes, s.name+": "+causeOf(err))
	}
	err := fmt.Errorf("%w (%s)", errNoCredentials, strings.Join(causes, "; "))
	if !outage {
		err = fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return credentials.Value{}, err
}

// quotedLine matches the errors in which the parser of credentials files quotes a line, which may contain a secret key.
var quotedLine = regexp.MustCompile(`(?s)(delimiter not found|empty key name|unclosed section|missing closing key quote).*`)

// causeOf describes why a source has returned no credentials.
func causeOf(err error) string {
	if err == nil {
		return "the access key or the secret key is missing"
	}
	return fmt.Sprintf("%.500s", quotedLine.ReplaceAllString(err.Error(), "$1"))
}

func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(nil)
}

func (c *credentialChain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }
