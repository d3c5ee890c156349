/** The health with its reasons, on top of every view if something is wrong; and in the title and icon of the tab. */
import { useEffect } from 'preact/hooks';
import { count, duration, millis, time, visible } from '../format.ts';
import { useShared } from '../state/shared.ts';
import { isFrozen } from '../state/use-document.ts';
import type { Server } from '../state/use-server.ts';
import { Text, type Tone } from './layout.tsx';

const recentSeconds = 60;
const loopDelayMsMax = 1000;
const iconColors = { good: 'seagreen', warn: 'orange', bad: 'crimson', plain: 'gray' };

interface Verdict {
  tone: Tone;
  word: string;
  reasons: string[];
}

const frozen: Verdict = { tone: 'plain', word: 'Frozen', reasons: [] };

export function Health({ server, always }: { server: Server; always: boolean }) {
  const { tone, word, reasons } = useShared(isFrozen) ? frozen : verdictOf(server);
  const { status, error } = server;
  const title = `${tone === 'good' ? '' : `${word} · `}${visible(status?.name ?? '', 40)} · tnatsd`;
  useEffect(() => showInTab(title, tone), [title, tone]);
  return (
    <div class={`health ${tone}`} hidden={!always && tone === 'good'}>
      <div role="status">
        <strong>{word}</strong>
        {reasons.map((reason) => (
          <p key={reason}>
            <Text of={reason} whole />
          </p>
        ))}
      </div>
      {status && !error && (
        <span>
          up {duration(status.nowMs - status.startMs)} · v{status.version}
        </span>
      )}
    </div>
  );
}

function verdictOf({ status, error }: Server): Verdict {
  if (error !== undefined) {
    const age = status ? ` What you see is from ${time(status.nowMs)}.` : '';
    return {
      tone: 'bad',
      word: 'Offline',
      reasons: [`${visible(error, 200)}.${age} Trying again.`],
    };
  }
  if (status === undefined) return { tone: 'plain', word: 'Loading', reasons: [] };
  const reasons = [...status.problems, ...status.warnings, ...recentEvents(status)];
  if (status.problems.length > 0) return { tone: 'bad', word: 'Unhealthy', reasons };
  return reasons.length > 0
    ? { tone: 'warn', word: 'Needs a look', reasons }
    : { tone: 'good', word: 'Healthy', reasons };
}

function* recentEvents({
  samples,
  hasRestarted,
  startMs,
}: NonNullable<Server['status']>): Generator<string> {
  const recent = samples.slice(-recentSeconds);
  const slow = recent.reduce((sum, sample) => sum + sample.slowConsumers, 0);
  const delayMs = Math.max(...recent.map((sample) => sample.loopDelayMs));
  if (slow > 0) yield `Slow consumers in the last minute: ${count(slow)}`;
  if (delayMs > loopDelayMsMax)
    yield `The event loop stood still for ${millis(delayMs)} in the last minute`;
  if (hasRestarted && samples.length < recentSeconds)
    yield `The server was restarted at ${time(startMs)}`;
}

function showInTab(title: string, tone: Tone): void {
  const dot = `<circle cx="8" cy="8" r="6" fill="${iconColors[tone]}"/>`;
  const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16">${dot}</svg>`;
  document.title = title;
  document.querySelector('link')!.href = `data:image/svg+xml,${encodeURIComponent(icon)}`;
}
