/** The address of a view is `#view?arguments`. Opening one never changes anything. */
import { useState } from 'preact/hooks';
import type { Status } from '../../monitor/dashboard/documents.ts';
import { Shared } from './shared.ts';

export interface ViewProps {
  status: Status;
  args: URLSearchParams;
}

export type Arguments = Record<string, string | number | boolean>;

function readRoute() {
  const [view = '', query] = location.hash.slice(1).split('?');
  return { view, args: new URLSearchParams(query) };
}

export const route = new Shared(readRoute());
addEventListener('hashchange', () => route.set(readRoute()));

export function withArguments(path: string, args: Arguments): string {
  const query = new URLSearchParams(Object.entries(args).map(([key, value]) => [key, `${value}`]));
  return `${query}` === '' ? path : `${path}?${query}`;
}

export const linkTo = (view: string, args: Arguments = {}): string =>
  withArguments(`#${view}`, args);

export type StreamTab = 'summary' | 'messages' | 'consumers' | 'configuration';

/** Without an account it is that of the user who logs in. */
export const linkToStream = (
  account: string | undefined,
  stream: string,
  tab: StreamTab,
  more: Arguments = {},
): string => linkTo('streams', { ...(account && { account }), stream, tab, ...more });

/** State that is there again after the browser's Back and Reload. */
export function useRemembered<Value>(name: string, initial: Value): [Value, (next: Value) => void] {
  const [value, setValue] = useState<Value>(history.state?.[name] ?? initial);
  const remember = (next: Value): void => {
    setValue(next);
    history.replaceState({ ...history.state, [name]: next }, '');
  };
  return [value, remember];
}
