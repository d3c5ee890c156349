/** The health with the first findings, on top of every view if something is wrong; and in the title and icon of the tab. */

import { useEffect } from 'preact/hooks';
import type { Findings } from '../../monitor/dashboard/documents.ts';
import { longestDelayMs } from '../../monitor/dashboard/longest-delay.ts';
import { count, duration, millis, time, visible } from '../format.ts';
import { linkTo } from '../state/route.ts';
import { useShared } from '../state/shared.ts';
import { isFrozen, type Loaded } from '../state/use-document.ts';
import type { Server } from '../state/use-server.ts';
import { FindingList } from './findings.tsx';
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

interface Props {
  server: Server;
  findings: Loaded<Findings>;
  /** Also when all is well. */
  always: boolean;
  listedMax: number;
  /** The view is of one stream or consumer. It has its own findings, and those of others would be taken for them. */
  isOfAsset: boolean;
}

export function Health({ server, findings, always, listedMax, isOfAsset }: Props) {
  const { tone, word, reasons } = useShared(isFrozen) ? frozen : verdictOf(server, findings);
  const { status, error } = server;
  const { rows = [], total = 0 } = (error === undefined && findings.value) || {};
  const listed = rows.filter(({ stream }) => !isOfAsset || !stream).slice(0, listedMax);
  const isQuiet = tone === 'good' || (word === 'Loading' && status !== undefined);
  const title = `${tone === 'good' ? '' : `${word} · `}${visible(status?.name ?? '', 40)} · tnatsd`;
  useEffect(() => showInTab(title, tone), [title, tone]);
  return (
    <div class={`health ${tone}`} hidden={!always && isQuiet}>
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
      <FindingList rows={listed} />
      {listedMax > 0 && total > Math.min(listed.length, 1) && (
        <a href={linkTo('findings')} class={total > listed.length ? '' : 'phone-only'}>
          {total === 1 ? '1 finding' : `All ${count(total)} findings`}
        </a>
      )}
    </div>
  );
}

function verdictOf({ status, error }: Server, findings: Loaded<Findings>): Verdict {
  if (error !== undefined) {
    const age = status ? ` The data shown is from ${time(status.nowMs)}.` : '';
    return {
      tone: 'bad',
      word: 'Offline',
      reasons: [`${visible(error, 200)}.${age} Trying again.`],
    };
  }
  const { status: found, rows = [], isPartial } = findings.value ?? {};
  if (status === undefined || (found ?? findings.error) === undefined)
    return { tone: 'plain', word: 'Loading', reasons: [] };
  const hasSlow = rows.some(({ kind }) => kind === 'slow_consumers');
  const reasons = [...recentEvents(status, hasSlow)];
  if (findings.error) reasons.push(`The findings are out of date: ${visible(findings.error, 200)}`);
  if (found === 'critical') return { tone: 'bad', word: 'Unhealthy', reasons };
  if (found === 'warning' || reasons.length > 0)
    return { tone: 'warn', word: 'Needs attention', reasons };
  return { tone: 'good', word: isPartial ? 'Healthy on this server' : 'Healthy', reasons };
}

/** What only the history has. `hasSlow`: a finding tells of slow consumers. */
function* recentEvents(
  { samples, hasRestarted, startMs }: NonNullable<Server['status']>,
  hasSlow: boolean,
): Generator<string> {
  const recent = samples.slice(-recentSeconds);
  const slow = recent.reduce((sum, sample) => sum + sample.slowConsumers, 0);
  const delayMs = longestDelayMs(recent, startMs);
  if (slow > 0 && !hasSlow) yield `Slow consumers in the last minute: ${count(slow)}`;
  if (delayMs > loopDelayMsMax)
    yield `The event loop was blocked for ${millis(delayMs)} in the last minute`;
  if (hasRestarted && samples.length < recentSeconds)
    yield `The server was restarted at ${time(startMs)}`;
}

function showInTab(title: string, tone: Tone): void {
  const dot = `<circle cx="8" cy="8" r="6" fill="${iconColors[tone]}"/>`;
  const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16">${dot}</svg>`;
  document.title = title;
  document.querySelector('link')!.href = `data:image/svg+xml,${encodeURIComponent(icon)}`;
}
