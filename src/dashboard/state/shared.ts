/** A value that several parts of the page show. */
import { useLayoutEffect, useState } from 'preact/hooks';

export class Shared<Value> {
  readonly watchers = new Set<(value: Value) => void>();
  value: Value;

  constructor(value: Value) {
    this.value = value;
  }

  set(value: Value): void {
    this.value = value;
    for (const watcher of this.watchers) watcher(value);
  }
}

export function useShared<Value>(shared: Shared<Value>): Value {
  const [, watcher] = useState(shared.value);
  useLayoutEffect(() => {
    shared.watchers.add(watcher);
    return () => void shared.watchers.delete(watcher);
  }, [shared]);
  return shared.value;
}
