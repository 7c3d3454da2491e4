// Configures npm's oidc-provider, whose development login accepts any name. Arguments: issuer, callback, client secret.
import { generateKeyPairSync } from "node:crypto";
import Provider from "oidc-provider";

const [issuer, callback, secret] = process.argv.slice(2);
const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
const disabled = new Set();
const provider = new Provider(issuer, {
  clients: [{
    client_id: "weir",
    client_secret: secret,
    redirect_uris: [callback],
    grant_types: ["authorization_code", "refresh_token"],
  }],
  jwks: { keys: [key] },
  pkce: { required: () => true },
  clockTolerance: 0,
  issueRefreshToken: () => true,
  rotateRefreshToken: true,
  findAccount: (_, sub) => (disabled.has(sub) ? undefined : { accountId: sub, claims: () => ({ sub }) }),
  ttl: { AccessToken: 10, AuthorizationCode: (_, code) => (code.accountId === "late" ? 1 : 600) },
  features: {
    resourceIndicators: {
      defaultResource: () => "urn:kafka",
      useGrantedResource: () => true,
      getResourceServerInfo: () => ({ scope: "kafka", audience: "kafka", accessTokenFormat: "jwt" }),
    },
  },
});

provider.use(async (ctx, next) => {
  if (ctx.path === "/disable") {
    disabled.add(ctx.query.user);
    ctx.body = "disabled";
    return;
  }
  await next();
  if (typeof ctx.body === "string") {
    ctx.body = ctx.body.replace(/@import url\(.*?\);/g, ""); // a font from the internet
  }
  for (const kind of ["access_token", "refresh_token", "id_token"]) {
    if (ctx.body?.[kind]) console.log(kind, ctx.body[kind]);
  }
});
provider.listen(new URL(issuer).port, "127.0.0.1", () => console.log("listening"));
