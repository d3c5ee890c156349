import type { Login, LoginClient } from './login.ts';

/** A client of NATS or of MQTT, as reloads and limits see it. */
export interface AnyClient extends LoginClient {
  readonly login: Login;
  traceIn: boolean;
  /** Permissions changed: it gets nothing that they do not cover any more. */
  dropForbidden(): void;
}
