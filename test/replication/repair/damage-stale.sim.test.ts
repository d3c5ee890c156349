import { testDamages } from './damage-table.ts';

testDamages('stale');
