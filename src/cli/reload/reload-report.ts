/**
 * How `tnatsd reload` learns the result of its signal. The command listens on a Unix socket that is named after the server's process
 * id. A server that gets SIGHUP connects there before it reads its files, and writes one line when it is done.
 *
 * So the right to reload stays the right to send a signal, and the server needs no port and no writable folder. Any local user could
 * listen in place of the command. That is why the line has no values of options: an error may quote a password.
 */
import { connect } from 'node:net';
import { errorText } from '../../base/error-text.ts';

export const reloaded = 'ok';
export const failedPrefix = 'failed: ';

/** The name has the full length, so it does not matter whether a runtime fills a shorter one up with zeros. */
const abstractNameBytes = 108;

export function reportAddress(pid: number): string {
  const name = `tnatsd-reload-${pid}`;
  return process.platform === 'linux'
    ? `\0${name}`.padEnd(abstractNameBytes, '.')
    : `/tmp/${name}.sock`;
}

/** Runs the reload, and reports its result if a command waits for that. */
export async function reloadAndReport(reload: () => Promise<void>): Promise<void> {
  // After a plain signal, nobody listens.
  const socket = connect(reportAddress(process.pid)).on('error', () => {});
  const report = (line: string): void => void socket.end(`${line}\n`, () => socket.destroy());
  try {
    await reload();
    report(reloaded);
  } catch (error) {
    report(failedPrefix + publicReason(errorText(error)));
    throw error;
  }
}

function publicReason(text: string): string {
  const option = /^config reload not supported for ([\w .-]+)/.exec(text)?.[1];
  if (option !== undefined) return `a change needs a restart (${option.trim()})`;
  const place = /^\S+:\d+:\d+(?=: )/.exec(text)?.[0];
  return place === undefined
    ? 'it could not apply the configuration'
    : `there is an error at ${place}`;
}
