// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testproto"
)

func TestJSONAndProtobufBodies(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	if err := s.call("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil); err != nil {
		t.Fatal(err)
	}
	b := openBrowser(t, s)
	b.login()
	openMessage := func(body string) {
		var sent struct{ Location string }
		if err := s.call("POST", "/topics/orders/messages", map[string]any{"bodyBase64": []byte(body)}, &sent); err != nil {
			t.Fatal(err)
		}
		b.open(sent.Location)
	}
	chooseFile := func(content []byte) {
		b.until(fmt.Sprintf(`(() => {
			const chosen = new DataTransfer(), input = document.querySelector("[type=file]");
			chosen.items.add(new File([Uint8Array.from(atob(%q), c => c.charCodeAt(0))], "shop.pb"));
			input.files = chosen.files;
			return input.dispatchEvent(new Event("change"));
		})()`, base64.StdEncoding.EncodeToString(content)))
	}

	openMessage(`{"2":9007199254740993,"1":"<b>\":"}`)
	b.until(`new Set([...document.querySelectorAll("#as-json span")].map(e => getComputedStyle(e).color)).size === 3`)
	b.find("#as-json", "{\n  \"2\": 9007199254740993,\n  \"1\": \"<b>\\\":\"\n}")

	openMessage(testproto.Order)
	b.press("[role=tab]", "Protobuf")
	chooseFile([]byte("syntax"))
	b.find("#as-protobuf .notice", "not a descriptor set")
	chooseFile(testproto.DescriptorSet(t, testproto.Shop))
	b.find("#as-protobuf option", "shop.Order")
	b.do(enter("#as-protobuf select", "s"))
	b.find("#as-protobuf pre", `"order_id": "9007199254740993"`)
	b.accessible()
	b.screenshot("message-protobuf", false)

	openMessage("\x12\x06second") // the browser remembers the schema of the topic
	b.find("#as-protobuf pre", `"note": "second"`)
	b.press("#as-protobuf button", "Forget")
	b.until(`localStorage.length === 0 && document.querySelector("#as-protobuf pre").hidden`)
}
