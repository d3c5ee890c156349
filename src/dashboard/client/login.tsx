import {
  type ConnectionOptions,
  credsAuthenticator,
  jwtAuthenticator,
  nkeyAuthenticator,
} from '@nats-io/nats-core';
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import type { Status } from '../../monitor/dashboard/documents.ts';
import { reasonOf } from '../format.ts';
import { dialog } from '../parts/dialog.tsx';
import { Choice, Field, Form, type Values } from '../parts/form.tsx';
import { Button, Card, Note, Problem } from '../parts/layout.tsx';
import type { Submission } from '../parts/submission.ts';
import { Shared, useShared } from '../state/shared.ts';
import { Loading } from './loading.tsx';
import { LoginTicket, ownAddress } from './login-ticket.ts';
import { encode } from './message.ts';
import { logIn, session } from './session.ts';

type Listener = NonNullable<Status['websocket']>;

interface Method {
  fields: ComponentChildren;
  /** The server can repeat it after a reload, which it cannot do with a signature. */
  isKept?: boolean;
  options(values: Values, data: FormData): ConnectionOptions | Promise<ConnectionOptions>;
}

const secret = (name: string) => <Field key={name} name={name} type="password" />;

const withoutLogin = 'No credentials (the server does not require a login)';

const methods: Record<string, Method> = {
  'User and password': {
    fields: (
      <>
        <Field name="User" />
        {secret('Password')}
      </>
    ),
    isKept: true,
    options: (values) => ({ user: values('User'), pass: values('Password') }),
  },
  Token: {
    fields: secret('Token'),
    isKept: true,
    options: (values) => ({ token: values('Token') }),
  },
  NKey: {
    fields: secret('Seed'),
    options: (values) => ({ authenticator: nkeyAuthenticator(encode(values('Seed').trim())) }),
  },
  'Credentials file': {
    fields: <Field name="File" type="file" />,
    options: async (_, data) => ({
      authenticator: credsAuthenticator(encode(await (data.get('File') as File).text())),
    }),
  },
  'Bearer JWT': {
    fields: secret('JWT'),
    isKept: true,
    options: (values) => ({ authenticator: jwtAuthenticator(values('JWT').trim()) }),
  },
  [withoutLogin]: { fields: null, options: () => ({}) },
};

/** Shows its children to who has logged in, and the form to others. */
export function WithLogin({ status, children }: { status: Status; children: ComponentChildren }) {
  const { ownSocket } = status;
  const { client, problem, isResuming } = useShared(session);
  const isEntering = useOpenDoor(ownSocket?.asksLogin === false && !client && !isResuming);
  if (client)
    return (
      <>
        <Problem text={problem} />
        {children}
      </>
    );
  if (isEntering || isResuming) return <Loading when />;
  return <LoginCard status={status} />;
}

/** The view has a login form, so the header needs no button for one. */
const isAsking = new Shared(false);

function LoginCard({ status }: { status: Status }) {
  useLayoutEffect(() => {
    isAsking.set(true);
    return () => isAsking.set(false);
  }, []);
  return (
    <div class="narrow">
      <Card title="Log in">
        <LoginForm status={status} />
      </Card>
    </div>
  );
}

export function LoginButton({ status }: { status: Status }) {
  const { client, isResuming } = useShared(session);
  if (useShared(isAsking) || client || isResuming) return null;
  const ask = () => dialog.set({ title: 'Log in', body: <LoginForm status={status} /> });
  return <Button onClick={ask}>Log in</Button>;
}

function LoginForm({ status: { websocket, ownSocket } }: { status: Status }) {
  const address = ownSocket ? ownAddress() : websocket && addressOf(websocket);
  return (
    <>
      <Note>
        To read messages or change something, this page connects as a NATS client, with the
        permissions of your user. The browser does not store your credentials.
      </Note>
      <Problem text={useShared(session).problem} />
      {address ? (
        <Login address={address} asksLogin={ownSocket?.asksLogin !== false} />
      ) : (
        <NoListener />
      )}
    </>
  );
}

/** Once for each load of the page, so that who has logged out stays out. */
let hasTriedDoor = false;

/** Where the server asks for no login, the page connects without a form. True while it does. */
function useOpenDoor(isOpen: boolean): boolean {
  const [isEntering, setEntering] = useState(isOpen && !hasTriedDoor);
  useEffect(() => {
    if (!isEntering) return;
    hasTriedDoor = true;
    const servers = ownAddress();
    logIn({ servers })
      .catch((error) => session.set({ problem: explained(error, servers).message }))
      .finally(() => setEntering(false));
  }, []);
  return isEntering;
}

function NoListener() {
  return (
    <>
      <Note>
        This server has no WebSocket port for this page. Start it with both the -ui and -m flags, or
        with this line in its configuration:
      </Note>
      <pre>dashboard_login: true</pre>
    </>
  );
}

function Login({ address, asksLogin }: { address: string; asksLogin: boolean }) {
  const options = [...new Set([...(asksLogin ? [] : [withoutLogin]), ...Object.keys(methods)])];
  const [chosen, choose] = useState(options[0]!);
  const method = methods[chosen]!;
  async function run(values: Values, { data }: Submission): Promise<void> {
    const [servers, inboxPrefix] = [
      values('WebSocket address').trim(),
      values('Inbox prefix').trim(),
    ];
    const chosenOptions = { ...(await method.options(values, data)), servers, inboxPrefix };
    const ticket = method.isKept && servers === ownAddress() ? new LoginTicket() : undefined;
    await logIn(chosenOptions, ticket).catch((error) => Promise.reject(explained(error, servers)));
  }
  return (
    <Form verb="Log in" run={run}>
      <Choice name="Log in with" options={options} onChoose={choose} />
      {method.fields}
      <Field name="WebSocket address" value={address} />
      <Field name="Inbox prefix" value="_INBOX" />
    </Form>
  );
}

function addressOf({ port, advertise, tls }: Listener): string {
  const scheme = tls || location.protocol === 'https:' ? 'wss' : 'ws';
  return `${scheme}://${/:\d+$/.test(advertise) ? advertise : `${advertise || location.hostname}:${port}`}`;
}

/** Browsers do not tell why a WebSocket failed. */
function explained(error: unknown, address: string): Error {
  const reason = reasonOf(error);
  if (/authorization violation/i.test(reason))
    return new Error(
      `The server refused this login (${reason}). Check the user and password, or that the token or key is valid and has not expired. The server's log has the reason.`,
    );
  if (/auth|nkey|credentials|inbox|maximum/i.test(reason)) return new Error(reason);
  if (address === ownAddress() && !/^(localhost|[\d.]+|\[.*\])$/.test(location.hostname))
    return new Error(
      `No connection to ${address} (${reason}). Open this page by the server's IP address, or add ${location.hostname} to dashboard_hosts in its configuration. A proxy must forward WebSocket connections and the Host header.`,
    );
  return new Error(
    `No connection to ${address} (${reason}). Check the address, the certificate, and that the server allows the origin ${location.origin}.`,
  );
}
