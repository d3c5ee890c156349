/** What passes in nats-server, and where tnatsd differs on purpose. */
import type { Results, RuleName } from './paths.ts';

export const ofReference: Record<RuleName, Results> = {
  allow: {
    'client publishes': 'open',
    'client subscribes': 'open',
    'leaf node publishes': 'open service wayOpen wayService',
    'leaf node that calls itself a hub publishes':
      'open service wayOpen waySecret wayService twoWays',
    'leaf node receives with >': 'open wayOpen',
    'leaf node receives with the first token': 'open wayOpen',
    'leaf node receives with the subject': 'open wayOpen',
    'hub publishes': 'open service wayOpen waySecret wayService twoWays',
    'hub receives': 'open wayOpen',
    'hub is told of': 'open',
    'route receives with >': '',
    'route receives with the subject': 'open mqtt',
    'route is told of': 'open mqtt',
    'device publishes': 'open',
    'device subscribes': 'open',
  },
  deny: {
    'client publishes': 'open inbox ack',
    'client subscribes': 'open inbox wayOpen waySecret wayService twoWays shortWay oldWay ack',
    'leaf node publishes': 'open inbox service wayOpen wayService twoWays shortWay oldWay ack',
    'leaf node that calls itself a hub publishes':
      'open inbox service wayOpen waySecret wayService twoWays shortWay oldWay ack',
    'leaf node receives with >': 'open inbox wayOpen twoWays shortWay oldWay ack',
    'leaf node receives with the first token': 'open inbox wayOpen twoWays shortWay oldWay ack',
    'leaf node receives with the subject': 'open inbox wayOpen twoWays shortWay oldWay ack',
    'hub publishes': 'open inbox service wayOpen waySecret wayService twoWays shortWay oldWay ack',
    'hub receives': 'open inbox wayOpen twoWays shortWay oldWay ack',
    'hub is told of': 'open inbox wayOpen waySecret wayService twoWays shortWay oldWay ack',
    'route receives with >': 'open inbox wayOpen waySecret wayService twoWays shortWay oldWay ack',
    'route receives with the subject':
      'open inbox wayOpen waySecret wayService twoWays shortWay oldWay ack',
    'route is told of': 'open inbox wayOpen waySecret wayService twoWays shortWay oldWay ack',
    'device publishes': 'open inbox ack',
    'device subscribes': 'open inbox wayOpen waySecret wayService twoWays shortWay oldWay ack',
  },
};

export const responsesOfBoth = {
  allow: 'open closed',
  deny: 'open closed',
  responses: 'open secret',
};

/** docs/DIFFERENCES.md has a row for each. */
function isRefusedOnPurpose(path: string, name: string): boolean {
  if (path === 'device publishes') return name === 'ack';
  const crossesLeafConnection = /^(leaf node|hub publishes|hub receives)/.test(path);
  return crossesLeafConnection && (name === 'waySecret' || name === 'twoWays');
}

export function ofTnatsd(rule: RuleName): Results {
  const entries = Object.entries(ofReference[rule]).map(([path, names]) => {
    const passed = names.split(' ').filter((name) => !isRefusedOnPurpose(path, name));
    return [path, passed.join(' ')];
  });
  return Object.fromEntries(entries);
}
