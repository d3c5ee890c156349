import type { TestServer } from '../../src/testing.ts';

/** The metric `tnatsd_declared_assets` by its state. */
export async function declaredCounts({ server }: TestServer): Promise<Record<string, number>> {
  const text = await (await fetch(`${server.monitoringUrl}/metrics`)).text();
  const lines = [...text.matchAll(/^tnatsd_declared_assets\{.*state="(\w+)"\} (\d+)$/gm)];
  return Object.fromEntries(lines.map(([, state = '', count]) => [state, Number(count)]));
}
