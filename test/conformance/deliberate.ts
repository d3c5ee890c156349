/**
 * Sessions in which tnatsd differs from nats-server on purpose, with exactly what it does instead. The reasons are rows of
 * DIFFERENCES.md. All other steps of these sessions must come out as they were recorded.
 */
import assert from 'node:assert/strict';
import type { Session, Step } from './session.ts';

type Response = Omit<Step, 'do'>;
/** The responses of tnatsd by the number of the step. A function derives one from the recorded response. */
type Instead = Record<number, Response | ((recorded: Response) => Response)>;

/** The header is dropped in every spelling, with its folded lines. */
function withoutLine(line: string): Instead {
  const drop = ({ out = {} }: Response): Response => ({
    out: { ...out, a: (out.a ?? '').replace(`\r\n${line}\r\n`, '\r\n') },
  });
  return { 4: drop, 5: drop };
}

const reloaded = { server: 'Reloaded server configuration' };
const refused = "-ERR 'Authorization Violation'\r\n";

export const deliberate: Record<string, Instead> = {
  'forged request info: in lower case': withoutLine('nats-request-info: {"acc":"forged"}'),
  'forged request info: in upper case': withoutLine('NATS-REQUEST-INFO: {"acc":"forged"}'),
  'forged request info: blank before the colon': withoutLine(
    'Nats-Request-Info : {"acc":"forged"}',
  ),
  'forged request info: twice, in two cases': withoutLine('nats-request-info: {"acc":"2"}'),
  'forged request info: twice, the other first': withoutLine('nats-request-info: {"acc":"2"}'),
  'forged request info: folded': withoutLine(' "forged"}'),
  // The old users are forgotten, and their connections are closed.
  'after a reload: one user instead of several': {
    4: { out: reloaded, closed: ['admin'] },
    5: {},
    6: { out: { u: 'MSG x 1 1\r\n2\r\nPONG\r\n' } },
  },
  'after a reload: a token instead of users': {
    4: { out: reloaded, closed: ['u', 'admin'] },
    5: {},
    6: {},
    8: { out: { new: refused }, closed: ['new'] },
  },
  // The reply is passed on to the service of that subject.
  'service: the reply is another service': {
    5: {
      out: {
        a: 'HMSG w.x 2 <header> <size>\r\nNATS/1.0\r\nNats-Request-Info: {"acc":"A","rtt":"<rtt>"}\r\n\r\none\r\nPONG\r\n',
        b: 'MSG w.x 1 3\r\none\r\n',
      },
    },
  },
  // A refused destination does not use up the permission to respond.
  'trace: to the subject of a response': {
    6: { out: { s: 'PONG\r\n', p: 'MSG _INBOX.1 1 6\r\nanswer\r\n' } },
  },
  // A reload that changes nothing changes no permission.
  'after a reload: allow_responses stays': {
    6: { out: { u: 'PONG\r\n', admin: 'MSG _INBOX.1 1 1\r\n2\r\n' } },
  },
  // Mappings that are no longer in the file are dropped.
  'after a reload: mappings': { 5: { out: { u: 'MSG x 1 1\r\n2\r\nPONG\r\n' } } },
  // The server waits for the CONNECT, and checks it against the new users.
  'after a reload: not yet connected': {
    1: { out: reloaded },
    2: { out: { a: refused }, closed: ['a'] },
  },
};

/** The session as tnatsd must play it. Throws if a stated difference is none. */
export function withDeliberate(session: Session): Session {
  const steps = [...session.steps];
  for (const [number, instead] of Object.entries(deliberate[session.name] ?? {})) {
    const { do: action, ...recorded } = steps[Number(number)]!;
    const ours = typeof instead === 'function' ? instead(recorded) : instead;
    assert.notDeepEqual(ours, recorded, `${session.name}: nats-server does step ${number} alike`);
    steps[Number(number)] = { do: action, ...ours };
  }
  return { ...session, steps };
}
