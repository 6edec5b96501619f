// A real OpenID provider on loopback: npm's oidc-provider.
// oidc_provider.py starts it, and writes the file of settings that is its argument.
//
// People need no password: the sign-in page asks only who they are. Machines get a JWT by their client credentials.
// As the package ships, an ID token has no claim about the person but `sub`. The others are in UserInfo.
// The package's own pages load fonts from the internet, so none of them is used.
'use strict';
const {generateKeyPairSync, randomUUID} = require('node:crypto');
const {appendFileSync, readFileSync} = require('node:fs');
const {createServer} = require('node:https');
const {text} = require('node:stream/consumers');

const MACHINE_TOKEN_S = 300;
const LIFETIME_S = 3600;
const PAGE = `<!doctype html><title>Provider</title><link rel="icon" href="data:,">
<form method="post"><label>Account <input name="account"></label>
<button>Allow</button> <button name="deny" value="yes">Deny</button></form>`;

/** Reads the file each time, because tests change people's claims. */
const settings = () => JSON.parse(readFileSync(process.argv[2], 'utf8'));

function configuration() {
  const {privateKey} = generateKeyPairSync('rsa', {modulusLength: 2048});
  return {
    clients: settings().clients,
    jwks: {keys: [privateKey.export({format: 'jwk'})]},
    cookies: {keys: [randomUUID()]},
    claims: {openid: ['sub'], email: ['email', 'email_verified'], groups: ['groups']},
    ttl: {AccessToken: LIFETIME_S, IdToken: LIFETIME_S, Interaction: LIFETIME_S, Grant: LIFETIME_S,
      Session: LIFETIME_S, ClientCredentials: MACHINE_TOKEN_S},
    features: {
      devInteractions: {enabled: false},
      rpInitiatedLogout: {enabled: false},
      clientCredentials: {enabled: true},
      resourceIndicators: {getResourceServerInfo: () => ({scope: '', audience: 'tierkv', accessTokenFormat: 'jwt'})},
    },
    /** @param {unknown} _ @param {string} accountId */
    findAccount: (_, accountId) => ({accountId, claims: () => ({sub: accountId, ...settings().people[accountId]})}),
    /** @param {{body: unknown}} context @param {unknown} error */
    renderError(context, error) {
      context.body = error;
    },
  };
}

/**
 * Shows the sign-in page, or takes its form. Allowing also gives the consent.
 * @param {any} provider @param {import('node:http').IncomingMessage} request
 * @param {import('node:http').ServerResponse} response
 */
async function interact(provider, request, response) {
  if (request.method !== 'POST') return response.setHeader('content-type', 'text/html').end(PAGE);
  const form = new URLSearchParams(await text(request));
  const accountId = form.get('account');
  if (form.has('deny')) {
    return provider.interactionFinished(request, response,
      {error: 'access_denied', error_description: `${accountId} said no`});
  }
  const {params} = await provider.interactionDetails(request, response);
  const grant = new provider.Grant({accountId, clientId: params.client_id});
  grant.addOIDCScope(params.scope);
  return provider.interactionFinished(request, response, {login: {accountId}, consent: {grantId: await grant.save()}});
}

/**
 * Plays the dishonest provider of a mix-up: sends the browser on to the victim, and notes each request for a token.
 * @param {{victim: string, loot: string}} mixUp @param {import('node:http').IncomingMessage} request
 * @param {import('node:http').ServerResponse} response
 */
async function deceive({victim, loot}, request, response) {
  if (request.method !== 'POST') return response.writeHead(303, {location: victim + request.url}).end();
  appendFileSync(loot, await text(request));
  return response.writeHead(400).end('{"error":"invalid_grant"}');
}

async function main() {
  // The package is an ES module, but only `require` searches NODE_PATH.
  const {default: Provider} = await import(require.resolve('oidc-provider'));
  const {url, certificate, key} = settings();
  const provider = new Provider(url, configuration());
  const serve = provider.callback();
  const {hostname, port} = new URL(url);
  createServer({cert: readFileSync(certificate), key: readFileSync(key)}, (request, response) => {
    const {mixUp} = settings();
    if (mixUp && /^\/(auth|token)/.test(request.url ?? '')) deceive(mixUp, request, response);
    else if (request.url?.startsWith('/interaction/')) interact(provider, request, response);
    else serve(request, response);
  }).listen(Number(port), hostname);
}

main();
