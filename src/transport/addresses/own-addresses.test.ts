import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routableAddresses } from './own-addresses.ts';

test('an address is routable or not by itself, whichever interface has it', () => {
  const routable = ['10.99.0.1', '192.0.2.7', '223.1.1.1', '23.1.1.1', 'fd00::1', '2001:db8::1'];
  const others = [
    '127.0.0.1',
    '127.8.0.1',
    '169.254.3.4',
    '224.0.0.1',
    '0.0.0.0',
    '::1',
    'fe80::1',
    'ff02::1',
  ];
  for (const internal of [true, false]) {
    const interfaces = [...others, ...routable].map((address) => ({ address, internal }));
    assert.deepEqual(routableAddresses(interfaces), routable);
  }
});
