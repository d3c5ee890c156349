/** `oidc-provider` on 127.0.0.1. It gives the client `alice` JWT access tokens for the audience `nats`. */
import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { TestContext } from 'node:test';
import { SigningKey } from '../../src/auth/oidc/test-support/signing-key.ts';
import { freePort } from '../free-port.ts';

interface ProviderModule {
  Provider: new (issuer: string, configuration: object) => { callback(): RequestListener };
}

/** The package has no types. */
const packageName: string = 'oidc-provider';

export class RealProvider {
  readonly url: string;
  private server: Server | undefined;

  private constructor(port: number) {
    this.url = `http://127.0.0.1:${port}`;
  }

  static async create(t: TestContext): Promise<RealProvider> {
    const provider = new RealProvider(await freePort());
    t.after(() => provider.stop());
    return provider;
  }

  /** It publishes all these keys, and signs with the first. */
  async start(...keys: SigningKey[]): Promise<void> {
    await this.stop();
    const { Provider } = (await import(packageName)) as ProviderModule;
    const provider = new Provider(this.url, configurationOf(keys));
    this.server = createServer(provider.callback());
    await once(this.server.listen(Number(new URL(this.url).port), '127.0.0.1'), 'listening');
  }

  async stop(): Promise<void> {
    const { server } = this;
    if (server === undefined) return;
    this.server = undefined;
    server.close().closeAllConnections();
    await once(server, 'close');
  }

  /** By the client credentials grant. */
  async token(audience = 'nats'): Promise<string> {
    const response = await fetch(`${this.url}/token`, {
      method: 'POST',
      headers: { authorization: `Basic ${btoa('alice:secret')}`, connection: 'close' },
      body: new URLSearchParams({ grant_type: 'client_credentials', resource: `urn:${audience}` }),
    });
    if (!response.ok) throw new Error(await response.text());
    return ((await response.json()) as { access_token: string }).access_token;
  }
}

export const rsaKey = (kid: string): SigningKey => new SigningKey(kid, 'RS256');

function configurationOf(keys: SigningKey[]): object {
  const client = {
    client_id: 'alice',
    client_secret: 'secret',
    grant_types: ['client_credentials'],
  };
  return {
    clients: [{ ...client, redirect_uris: [], response_types: [] }],
    jwks: {
      keys: keys.map(({ kid, privateKey }) => ({ ...privateKey.export({ format: 'jwk' }), kid })),
    },
    ttl: { ClientCredentials: 600 },
    // The example of the manual uses these claims of Keycloak.
    extraTokenClaims: (_context: unknown, { aud }: { aud: string }) => ({
      azp: aud,
      preferred_username: 'alice',
      realm_access: { roles: ['buyer'] },
    }),
    features: {
      devInteractions: { enabled: false },
      clientCredentials: { enabled: true },
      resourceIndicators: {
        enabled: true,
        getResourceServerInfo: (_context: unknown, resource: string) => ({
          scope: '',
          audience: resource.slice('urn:'.length),
          accessTokenFormat: 'jwt',
          jwt: { sign: { alg: 'RS256', kid: keys[0]?.kid } },
        }),
      },
    },
  };
}
