/**
 * Every request that a client can send to JetStream, with its check. In a pattern, `<stream>` and `<consumer>` stand for those names.
 * A user with rights is refused whatever has no row. test/rights/table.test.ts fails for a request of the server that has none.
 */
import { checkCreate, checkOwns, checkPull, checkUses } from './consumer-checks.ts';
import { checkDirectGet, checkGet } from './get-checks.ts';
import { type Allowance, type Inquiry, refuse } from './inquiry.ts';
import { checkWrite } from './publish-checks.ts';
import { checkDeletesOne, checkPurge, checkRemoves, checkUsesUp } from './removal-checks.ts';
import {
  checkInfo,
  checkManages,
  checkRestore,
  checkSees,
  checkSnapshot,
  checkStreamConfig,
} from './stream-checks.ts';

/** How the client expects to hear of an error. Clients take any response to an acknowledgement for a success, except "no responders". */
export type Form = 'json' | 'status' | 'no responders';

export interface Row {
  readonly pattern: string;
  readonly form: Form;
  /** An allowance holds for a while, for the same consumer. Deliveries are checked again, and these requests are frequent. */
  readonly lasts: boolean;
  check(inquiry: Inquiry): Allowance;
}

function row(pattern: string, check: Row['check'], form: Form = 'json', lasts = false): Row {
  return { pattern, check, form, lasts };
}

const anyRight = 'any right';
const checkAnyone = ({ policy }: Inquiry) => ({ rule: policy.hasRights ? anyRight : '' });

function checkOperator({ policy }: Inquiry): Allowance {
  return policy.hasRights ? refuse('no right allows this request') : { rule: '' };
}

function checkStreamList({ policy }: Inquiry): Allowance {
  return policy.hasRights ? { rule: anyRight, review: 'streams' } : { rule: '' };
}

function checkConsumerList(inquiry: Inquiry): Allowance {
  const [{ rule }, { scope }] = [checkSees(inquiry), inquiry];
  return scope && scope.manages === undefined ? { rule, review: 'consumers' } : { rule };
}

/** `removal` is a check of removal-checks.ts. */
function removing(check: Row['check'], removal: (inquiry: Inquiry) => unknown): Row['check'] {
  return (inquiry) => {
    const allowance = check(inquiry);
    removal(inquiry);
    return allowance;
  };
}

const usingUp = (check: Row['check']): Row['check'] =>
  removing(check, (inquiry) => checkUsesUp(inquiry, inquiry.place.consumer));

const checkKey = (inquiry: Inquiry) => checkWrite(inquiry, `$KV.${inquiry.place.rest}`);
const checkObject = (inquiry: Inquiry) => checkWrite(inquiry, `$O.${inquiry.place.rest}`);

/** Below `$JS.API.`, or the same prefix of a domain. */
export const apiRows: readonly Row[] = [
  row('DIRECT.GET.<stream>.>', checkDirectGet, 'status'),
  row('DIRECT.GET.<stream>', checkDirectGet, 'status'),
  row('CONSUMER.MSG.NEXT.<stream>.<consumer>', checkPull, 'status', true),
  row('INFO', checkAnyone),

  row('STREAM.NAMES', checkStreamList),
  row('STREAM.LIST', checkStreamList),
  row('STREAM.INFO.<stream>', checkInfo),
  row('STREAM.MSG.GET.<stream>', checkGet),
  row('STREAM.CREATE.<stream>', checkStreamConfig),
  row('STREAM.UPDATE.<stream>', (inquiry) => checkStreamConfig(inquiry, true)),
  row('STREAM.DELETE.<stream>', removing(checkManages, checkRemoves)),
  row('STREAM.PURGE.<stream>', (inquiry) => ({ rule: checkPurge(inquiry) })),
  row('STREAM.MSG.DELETE.<stream>', removing(checkManages, checkDeletesOne)),
  row('STREAM.SNAPSHOT.<stream>', checkSnapshot),
  row('STREAM.RESTORE.<stream>', checkRestore),
  row('STREAM.LEADER.STEPDOWN.<stream>', checkManages),
  row('STREAM.CANCEL_MOVE.<stream>', checkManages),
  row('STREAM.PEER.REMOVE.<stream>', checkManages),
  row('STREAM.PEER.EVACUATE.<stream>', checkManages),

  row('CONSUMER.NAMES.<stream>', checkConsumerList),
  row('CONSUMER.LIST.<stream>', checkConsumerList),
  row('CONSUMER.CREATE.<stream>', checkCreate),
  row('CONSUMER.CREATE.<stream>.<consumer>', checkCreate),
  row('CONSUMER.CREATE.<stream>.<consumer>.>', checkCreate),
  row('CONSUMER.DURABLE.CREATE.<stream>.<consumer>', checkCreate),
  row('CONSUMER.INFO.<stream>.<consumer>', checkUses),
  row('CONSUMER.DELETE.<stream>.<consumer>', usingUp(checkOwns)),
  row('CONSUMER.PAUSE.<stream>.<consumer>', checkOwns),
  row('CONSUMER.RESET.<stream>.<consumer>', usingUp(checkOwns)),
  row('CONSUMER.UNPIN.<stream>.<consumer>', checkOwns),
  row('CONSUMER.LEADER.STEPDOWN.<stream>.<consumer>', checkManages),
  row('CONSUMER.PEER.REMOVE.<stream>.<consumer>', checkManages),
  row('CONSUMER.PEER.EVACUATE.<stream>.<consumer>', checkManages),

  row('META.>', checkOperator),
  row('SERVER.>', checkOperator),
  row('ACCOUNT.>', checkOperator),

  row('$KV.>', checkKey),
  row('$O.>', checkObject),
];

/** `+NXT` acknowledges a message, and asks for the next ones. */
export const nextRow = row('$JS.ACK with +NXT', usingUp(checkPull), 'status', true);

/** Whole subjects. */
export const otherRows: readonly Row[] = [
  row('$JS.ACK.<stream>.<consumer>.*.*.*.*.*', usingUp(checkUses), 'no responders', true),
  row('$JS.ACK.*.*.<stream>.<consumer>.*.*.*.*.>', usingUp(checkUses), 'no responders', true),
  row('$JS.FC.<stream>.<consumer>.*', usingUp(checkUses), 'no responders', true),
  row('$JS.FC.*.*.<stream>.<consumer>.*', usingUp(checkUses), 'no responders', true),
  row('$JS.SNAPSHOT.ACK.<stream>.>', checkManages, 'no responders'),
  row('$JS.SNAPSHOT.RESTORE.>', checkOperator),
  row('$KV.>', checkKey),
  row('$O.>', checkObject),
];
