// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Runs oidc-provider on loopback, and prints its URL. Usage: node provider.mjs CONSOLE_URL CLIENT_SECRET
//
// Any password is accepted. The login name has the form NAME.ROLE. The client "goddard" is the console. It
// can also get access tokens with its own credentials.
//
// POST /spoil?HOW makes the token endpoint return invalid tokens from then on. HOW is a key of "spoilers".

import { generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import Provider from "oidc-provider";

const [consoleURL, secret] = process.argv.slice(2);
const newKey = () => generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
const key = newKey();
const foreignKey = newKey();

const encode = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
function signed(claims, signingKey) {
  const text = `${encode({ alg: "RS256" })}.${encode(claims)}`;
  return `${text}.${sign("sha256", Buffer.from(text), signingKey).toString("base64url")}`;
}
const spoilers = {
  expired: (claims) => signed({ ...claims, exp: claims.iat - 60 }, key),
  "foreign-audience": (claims) => signed({ ...claims, aud: "wiki" }, key),
  "foreign-issuer": (claims) => signed({ ...claims, iss: `${claims.iss}/other` }, key),
  "foreign-key": (claims) => signed(claims, foreignKey),
  unsigned: (claims) => `${encode({ alg: "none" })}.${encode(claims)}.`,
};

const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const issuer = `http://127.0.0.1:${server.address().port}`;

const provider = new Provider(issuer, {
  clients: [{
    client_id: "goddard",
    client_secret: secret,
    redirect_uris: [`${consoleURL}/login/oidc/callback`],
    grant_types: ["authorization_code", "client_credentials"],
  }],
  jwks: { keys: [key.export({ format: "jwk" })] },
  cookies: { keys: [randomUUID()] },
  pkce: { required: () => true },
  claims: { profile: ["preferred_username", "realm_access"] },
  findAccount(_, id) {
    const [name, role] = id.split(".");
    return { accountId: id, claims: () => ({ sub: id, preferred_username: name, realm_access: { roles: [role] } }) };
  },
  extraTokenClaims: () => ({ realm_access: { roles: ["mq-admin"] } }),
  features: {
    clientCredentials: { enabled: true },
    resourceIndicators: {
      getResourceServerInfo: () => ({ scope: "", audience: "goddard", accessTokenFormat: "jwt" }),
    },
  },
});

let spoil;
provider.use(async (ctx, next) => {
  if (ctx.path === "/spoil") {
    spoil = spoilers[ctx.querystring];
    ctx.body = {};
    return;
  }
  await next();
  // The provider's pages would otherwise load a font from the internet.
  ctx.set("Content-Security-Policy", "default-src 'self' 'unsafe-inline'");
  if (spoil && ctx.path === "/token" && ctx.status === 200) {
    const field = ctx.body.id_token ? "id_token" : "access_token";
    ctx.body[field] = spoil(JSON.parse(Buffer.from(ctx.body[field].split(".")[1], "base64url")));
  }
});
server.on("request", provider.callback());
console.log(issuer);
