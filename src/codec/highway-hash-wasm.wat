;; HighwayHash-64 with SIMD. It must give the same results as highway-hash-plain.ts.
;; After a change, run `node scripts/assemble-wasm.ts`.
;;
;; The state is v0, v1, mul0 and mul1, each with four lanes of 64 bits. A local that ends in `lo`
;; holds lanes 0 and 1, and one in `hi` lanes 2 and 3. Each round mixes a packet of 32 bytes into
;; the state. One loop does all rounds, so that the state stays in locals and the mixing is written
;; once. Its packets are the input, then the padded rest, and then v0 itself four times.
;;
;; Memory (highway-hash-wasm.ts repeats the addresses of key, state and input):
;;      0  the result, 8 bytes
;;     16  the key, 32 bytes
;;     64  the padded rest, 32 bytes
;;    128  the state between calls, 128 bytes
;;   4096  the input; callers may write 16 bytes past `inputBytesMax`
(module
  (memory (export "m") 3 3)

  ;; Flag 1 begins with the key; without it the hash goes on from the saved state.
  ;; Flag 2 writes the result; without it the state is saved, and $length is a multiple of 32.
  (func $hash (export "h") (param $from i32) (param $length i32) (param $flags i32)
    (local $finalRounds i32) (local $i i32)
    (local $v0lo v128) (local $v0hi v128) (local $v1lo v128) (local $v1hi v128)
    (local $mul0lo v128) (local $mul0hi v128) (local $mul1lo v128) (local $mul1hi v128)
    (local $packetLo v128) (local $packetHi v128)

    (if (i32.and (local.get $flags) (i32.const 1))
      (then
        (local.set $mul0lo (v128.const i64x2 0xdbe6d5d5fe4cce2f 0xa4093822299f31d0))
        (local.set $mul0hi (v128.const i64x2 0x13198a2e03707344 0x243f6a8885a308d3))
        (local.set $mul1lo (v128.const i64x2 0x3bd39e10cb0ef593 0xc0acf169b5f18a8c))
        (local.set $mul1hi (v128.const i64x2 0xbe5466cf34e90c6c 0x452821e638d01377))
        ;; v0 = mul0 ^ key, and v1 = mul1 ^ (the key with the halves of each lane swapped).
        (local.set $packetLo (v128.load offset=16 (i32.const 0)))
        (local.set $packetHi (v128.load offset=32 (i32.const 0)))
        (local.set $v0lo (v128.xor (local.get $mul0lo) (local.get $packetLo)))
        (local.set $v0hi (v128.xor (local.get $mul0hi) (local.get $packetHi)))
        (local.set $v1lo (v128.xor (local.get $mul1lo)
          (i8x16.shuffle 4 5 6 7 0 1 2 3 12 13 14 15 8 9 10 11
            (local.get $packetLo) (local.get $packetLo))))
        (local.set $v1hi (v128.xor (local.get $mul1hi)
          (i8x16.shuffle 4 5 6 7 0 1 2 3 12 13 14 15 8 9 10 11
            (local.get $packetHi) (local.get $packetHi)))))
      (else
        (local.set $v0lo (v128.load offset=128 (i32.const 0)))
        (local.set $v0hi (v128.load offset=144 (i32.const 0)))
        (local.set $v1lo (v128.load offset=160 (i32.const 0)))
        (local.set $v1hi (v128.load offset=176 (i32.const 0)))
        (local.set $mul0lo (v128.load offset=192 (i32.const 0)))
        (local.set $mul0hi (v128.load offset=208 (i32.const 0)))
        (local.set $mul1lo (v128.load offset=224 (i32.const 0)))
        (local.set $mul1hi (v128.load offset=240 (i32.const 0)))))

    (local.set $finalRounds (i32.const 4))
    (block $done (loop $rounds
      (block $havePacket
        (if (i32.ge_u (local.get $length) (i32.const 32)) (then
          (local.set $packetLo (v128.load (local.get $from)))
          (local.set $packetHi (v128.load offset=16 (local.get $from)))
          (local.set $from (i32.add (local.get $from) (i32.const 32)))
          (local.set $length (i32.sub (local.get $length) (i32.const 32)))
          (br $havePacket)))
        (br_if $done (i32.eqz (i32.and (local.get $flags) (i32.const 2))))

        ;; A rest of 1 to 31 bytes. Its length is added to both halves of v0's lanes, and the
        ;; halves of v1's lanes are rotated left by it.
        (if (local.get $length) (then
          (local.set $v0lo (i64x2.add (local.get $v0lo) (i32x4.splat (local.get $length))))
          (local.set $v0hi (i64x2.add (local.get $v0hi) (i32x4.splat (local.get $length))))
          (local.set $i (i32.sub (i32.const 32) (local.get $length)))
          (local.set $v1lo (v128.or (i32x4.shl (local.get $v1lo) (local.get $length))
                                    (i32x4.shr_u (local.get $v1lo) (local.get $i))))
          (local.set $v1hi (v128.or (i32x4.shl (local.get $v1hi) (local.get $length))
                                    (i32x4.shr_u (local.get $v1hi) (local.get $i))))
          ;; The packet is the whole words of the rest, followed by zeros.
          (v128.store offset=64 (i32.const 0) (v128.const i64x2 0 0))
          (v128.store offset=80 (i32.const 0) (v128.const i64x2 0 0))
          (local.set $i (i32.const 0))
          (block $copied (loop $words
            (br_if $copied (i32.ge_u (local.get $i) (i32.and (local.get $length) (i32.const -4))))
            (i32.store offset=64 (local.get $i)
              (i32.load (i32.add (local.get $from) (local.get $i))))
            (local.set $i (i32.add (local.get $i) (i32.const 4)))
            (br $words)))
          (if (i32.and (local.get $length) (i32.const 16))
            ;; From 16 bytes on, the packet ends with the last four bytes of the rest.
            (then (i32.store offset=92 (i32.const 0)
              (i32.load (i32.sub (i32.add (local.get $from) (local.get $length)) (i32.const 4)))))
            ;; Otherwise its bytes 16 to 18 are the first, middle and last byte after the words.
            (else (if (i32.and (local.get $length) (i32.const 3)) (then
              (i32.store8 offset=80 (i32.const 0)
                (i32.load8_u (i32.add (local.get $from) (local.get $i))))
              (i32.store8 offset=81 (i32.const 0)
                (i32.load8_u (i32.add (i32.add (local.get $from) (local.get $i))
                  (i32.shr_u (i32.and (local.get $length) (i32.const 3)) (i32.const 1)))))
              (i32.store8 offset=82 (i32.const 0) (i32.load8_u
                (i32.sub (i32.add (local.get $from) (local.get $length)) (i32.const 1))))))))
          (local.set $packetLo (v128.load offset=64 (i32.const 0)))
          (local.set $packetHi (v128.load offset=80 (i32.const 0)))
          (local.set $length (i32.const 0))
          (br $havePacket)))

        ;; A final round takes lanes 2, 3, 0 and 1 of v0, with the halves of each swapped.
        (br_if $done (i32.eqz (local.get $finalRounds)))
        (local.set $finalRounds (i32.sub (local.get $finalRounds) (i32.const 1)))
        (local.set $packetLo (i8x16.shuffle 4 5 6 7 0 1 2 3 12 13 14 15 8 9 10 11
          (local.get $v0hi) (local.get $v0hi)))
        (local.set $packetHi (i8x16.shuffle 4 5 6 7 0 1 2 3 12 13 14 15 8 9 10 11
          (local.get $v0lo) (local.get $v0lo))))

      ;; In each lane:  v1 += mul0 + packet    mul0 ^= low half of v1 * high half of v0
      ;;                v0 += mul1             mul1 ^= low half of v0 * high half of v1
      ;; The shuffles bring the low or the high halves to the front, where `extmul_low` takes them.
      (local.set $v1lo
        (i64x2.add (local.get $v1lo) (i64x2.add (local.get $mul0lo) (local.get $packetLo))))
      (local.set $mul0lo (v128.xor (local.get $mul0lo) (i64x2.extmul_low_i32x4_u
        (i8x16.shuffle 0 1 2 3 8 9 10 11 0 1 2 3 8 9 10 11 (local.get $v1lo) (local.get $v1lo))
        (i8x16.shuffle 4 5 6 7 12 13 14 15 4 5 6 7 12 13 14 15
          (local.get $v0lo) (local.get $v0lo)))))
      (local.set $v0lo (i64x2.add (local.get $v0lo) (local.get $mul1lo)))
      (local.set $mul1lo (v128.xor (local.get $mul1lo) (i64x2.extmul_low_i32x4_u
        (i8x16.shuffle 0 1 2 3 8 9 10 11 0 1 2 3 8 9 10 11 (local.get $v0lo) (local.get $v0lo))
        (i8x16.shuffle 4 5 6 7 12 13 14 15 4 5 6 7 12 13 14 15
          (local.get $v1lo) (local.get $v1lo)))))

      (local.set $v1hi
        (i64x2.add (local.get $v1hi) (i64x2.add (local.get $mul0hi) (local.get $packetHi))))
      (local.set $mul0hi (v128.xor (local.get $mul0hi) (i64x2.extmul_low_i32x4_u
        (i8x16.shuffle 0 1 2 3 8 9 10 11 0 1 2 3 8 9 10 11 (local.get $v1hi) (local.get $v1hi))
        (i8x16.shuffle 4 5 6 7 12 13 14 15 4 5 6 7 12 13 14 15
          (local.get $v0hi) (local.get $v0hi)))))
      (local.set $v0hi (i64x2.add (local.get $v0hi) (local.get $mul1hi)))
      (local.set $mul1hi (v128.xor (local.get $mul1hi) (i64x2.extmul_low_i32x4_u
        (i8x16.shuffle 0 1 2 3 8 9 10 11 0 1 2 3 8 9 10 11 (local.get $v0hi) (local.get $v0hi))
        (i8x16.shuffle 4 5 6 7 12 13 14 15 4 5 6 7 12 13 14 15
          (local.get $v1hi) (local.get $v1hi)))))

      ;; The "zipper" spreads the best-mixed bytes of the products over each pair of lanes.
      (local.set $v0lo (i64x2.add (local.get $v0lo)
        (i8x16.shuffle 3 12 2 5 14 1 15 0 11 4 10 13 9 6 8 7 (local.get $v1lo) (local.get $v1lo))))
      (local.set $v0hi (i64x2.add (local.get $v0hi)
        (i8x16.shuffle 3 12 2 5 14 1 15 0 11 4 10 13 9 6 8 7 (local.get $v1hi) (local.get $v1hi))))
      (local.set $v1lo (i64x2.add (local.get $v1lo)
        (i8x16.shuffle 3 12 2 5 14 1 15 0 11 4 10 13 9 6 8 7 (local.get $v0lo) (local.get $v0lo))))
      (local.set $v1hi (i64x2.add (local.get $v1hi)
        (i8x16.shuffle 3 12 2 5 14 1 15 0 11 4 10 13 9 6 8 7 (local.get $v0hi) (local.get $v0hi))))
      (br $rounds)))

    (if (i32.and (local.get $flags) (i32.const 2))
      (then
        (i64.store (i32.const 0) (i64x2.extract_lane 0
          (i64x2.add (i64x2.add (local.get $v0lo) (local.get $v1lo))
                     (i64x2.add (local.get $mul0lo) (local.get $mul1lo))))))
      (else
        (v128.store offset=128 (i32.const 0) (local.get $v0lo))
        (v128.store offset=144 (i32.const 0) (local.get $v0hi))
        (v128.store offset=160 (i32.const 0) (local.get $v1lo))
        (v128.store offset=176 (i32.const 0) (local.get $v1hi))
        (v128.store offset=192 (i32.const 0) (local.get $mul0lo))
        (v128.store offset=208 (i32.const 0) (local.get $mul0hi))
        (v128.store offset=224 (i32.const 0) (local.get $mul1lo))
        (v128.store offset=240 (i32.const 0) (local.get $mul1hi))))))
