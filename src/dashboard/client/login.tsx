import {
  type ConnectionOptions,
  credsAuthenticator,
  jwtAuthenticator,
  nkeyAuthenticator,
} from '@nats-io/nats-core';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { Status } from '../../monitor/dashboard/documents.ts';
import { reasonOf } from '../format.ts';
import { Choice, Field, Form, type Values } from '../parts/form.tsx';
import { Card, Note, Problem } from '../parts/layout.tsx';
import { useShared } from '../state/shared.ts';
import { encode } from './message.ts';
import { logIn, session } from './session.ts';

type Listener = NonNullable<Status['websocket']>;

interface Method {
  fields: ComponentChildren;
  options(values: Values, data: FormData): ConnectionOptions | Promise<ConnectionOptions>;
}

const secret = (name: string) => <Field key={name} name={name} type="password" />;

const methods: Record<string, Method> = {
  'User and password': {
    fields: (
      <>
        <Field name="User" />
        {secret('Password')}
      </>
    ),
    options: (values) => ({ user: values('User'), pass: values('Password') }),
  },
  Token: { fields: secret('Token'), options: (values) => ({ token: values('Token') }) },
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
    options: (values) => ({ authenticator: jwtAuthenticator(values('JWT').trim()) }),
  },
  'Nothing (the server asks for no login)': { fields: null, options: () => ({}) },
};

/** Shows its children to who has logged in, and the form to others. */
export function WithLogin({
  status: { websocket },
  children,
}: {
  status: Status;
  children: ComponentChildren;
}) {
  const { client, problem } = useShared(session);
  if (client)
    return (
      <>
        <Problem text={problem} />
        {children}
      </>
    );
  return (
    <div class="narrow">
      <Card title="Log in">
        <Note>
          To read messages or change something, this page connects as a NATS client, with the
          permissions of your user. It does not store your credentials.
        </Note>
        <Problem text={problem} />
        {websocket ? <Login listener={websocket} /> : <NoListener />}
      </Card>
    </div>
  );
}

function NoListener() {
  return (
    <>
      <Note>
        This server has no WebSocket port. For a browser on the same machine, add this to its
        configuration and restart it:
      </Note>
      <pre>{`websocket {\n  listen: "127.0.0.1:8080"\n  no_tls: true\n  allowed_origins: ["${location.origin}"]\n}`}</pre>
    </>
  );
}

function Login({ listener }: { listener: Listener }) {
  const [chosen, choose] = useState('User and password');
  const method = methods[chosen]!;
  async function run(values: Values, data: FormData): Promise<void> {
    const [servers, inboxPrefix] = [
      values('WebSocket address').trim(),
      values('Inbox prefix').trim(),
    ];
    const options = { ...(await method.options(values, data)), servers, inboxPrefix };
    await logIn(options).catch((error) => Promise.reject(explained(error, servers)));
  }
  return (
    <Form verb="Log in" run={run}>
      <Choice name="Log in with" options={Object.keys(methods)} onChoose={choose} />
      {method.fields}
      <Field name="WebSocket address" value={addressOf(listener)} />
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
  if (/auth|nkey|credentials|inbox|maximum/i.test(reason)) return new Error(reason);
  return new Error(
    `No connection to ${address} (${reason}). Check the address, the certificate, and that the server allows the origin ${location.origin}.`,
  );
}
