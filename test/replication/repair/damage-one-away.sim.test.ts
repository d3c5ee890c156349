import { testDamages } from './damage-table.ts';

testDamages('one away');
