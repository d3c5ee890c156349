;; S2's encoders and decoder. s2-block.ts describes the format. It and s2-thorough.ts
;; have the same algorithms in JavaScript, and tests demand the same bytes of both.
;; After a change, run `node scripts/assemble-wasm.ts`.
;;
;; Memory (s2-wasm.ts repeats the addresses of input and output):
;;        8_192  the greedy encoder's table: the latest address with each hash of 14 bits
;;       81_920  the input, 5 MiB
;;    5_325_056  the output, 5 MiB
;;   10_747_904  the thorough encoder's heads: the latest place with each hash of 15 bits
;;   10_878_976  its chains: for each place modulo 65,536, the one before it with the same hash
;;
;; Input and output are followed by unused bytes, because loads and stores may run up to 15 bytes
;; past the end. $out is always the address of the next byte of output.
(module
  (export "b" (func $encodeThoroughly))
  (memory (export "m") 170 170)

  ;; The place of the next block's first byte. Places go on counting from block to block, with gaps
  ;; wider than a match can reach, so that heads and chains need no clearing for each block.
  (global $nextPlace (mut i32) (i32.const 65536))
  ;; The match that $find has found.
  (global $foundLength (mut i32) (i32.const 0))
  (global $foundOffset (mut i32) (i32.const 0))

  ;; Writes a literal, unless it is empty, and returns the new $out. The tag holds length - 1 if
  ;; that is below 60. Otherwise it holds 60 to 63, and the number follows in one to four bytes.
  (func $writeLiteral (param $out i32) (param $from i32) (param $length i32) (result i32)
    (local $end i32) (local $code i32)
    (if (i32.eqz (local.get $length)) (then (return (local.get $out))))
    (local.set $code (i32.sub (local.get $length) (i32.const 1)))
    (if (i32.lt_u (local.get $code) (i32.const 60)) (then
      (i32.store8 (local.get $out) (i32.shl (local.get $code) (i32.const 2)))
      (local.set $out (i32.add (local.get $out) (i32.const 1))))
    (else (if (i32.lt_u (local.get $code) (i32.const 0x100)) (then
      (i32.store8 (local.get $out) (i32.const 0xf0))
      (i32.store8 offset=1 (local.get $out) (local.get $code))
      (local.set $out (i32.add (local.get $out) (i32.const 2))))
    (else (if (i32.lt_u (local.get $code) (i32.const 0x1_0000)) (then
      (i32.store8 (local.get $out) (i32.const 0xf4))
      (i32.store16 offset=1 (local.get $out) (local.get $code))
      (local.set $out (i32.add (local.get $out) (i32.const 3))))
    (else (if (i32.lt_u (local.get $code) (i32.const 0x100_0000)) (then
      (i32.store8 (local.get $out) (i32.const 0xf8))
      (i32.store offset=1 (local.get $out) (local.get $code))
      (local.set $out (i32.add (local.get $out) (i32.const 4))))
    (else
      (i32.store8 (local.get $out) (i32.const 0xfc))
      (i32.store offset=1 (local.get $out) (local.get $code))
      (local.set $out (i32.add (local.get $out) (i32.const 5)))))))))))
    (local.set $end (i32.add (local.get $out) (local.get $length)))
    (loop $vectors
      (v128.store (local.get $out) (v128.load (local.get $from)))
      (local.set $from (i32.add (local.get $from) (i32.const 16)))
      (local.set $out (i32.add (local.get $out) (i32.const 16)))
      (br_if $vectors (i32.lt_u (local.get $out) (local.get $end))))
    (local.get $end))

  ;; Writes a match of at least four bytes, and returns the new $out. $mode is 0 for copies only
  ;; (Snappy), 1 for a copy and then repeats, and 2 for repeats only (the offset is the last one).
  (func $writeMatch (param $out i32) (param $offset i32) (param $length i32) (param $mode i32)
    (result i32) (local $part i32) (local $code i32)
    (block $copied
      (br_if $copied (i32.eq (local.get $mode) (i32.const 2)))
      (loop $copies
        ;; Kind 1 has 11 bits of offset, of which the tag holds the upper three, and length - 4.
        (if (i32.and (i32.lt_u (local.get $offset) (i32.const 2048))
                     (i32.lt_u (local.get $length) (i32.const 12))) (then
          (i32.store8 (local.get $out) (i32.or
            (i32.or (i32.shl (i32.shr_u (local.get $offset) (i32.const 8)) (i32.const 5))
                    (i32.shl (i32.sub (local.get $length) (i32.const 4)) (i32.const 2)))
            (i32.const 1)))
          (i32.store8 offset=1 (local.get $out) (local.get $offset))
          (return (i32.add (local.get $out) (i32.const 2)))))
        ;; Kinds 2 and 3 copy up to 64 bytes. What remains must be nothing, or at least four bytes.
        (local.set $part (local.get $length))
        (if (i32.gt_u (local.get $length) (i32.const 64)) (then
          (local.set $part (select (i32.const 64) (i32.sub (local.get $length) (i32.const 4))
            (i32.gt_u (i32.sub (local.get $length) (i32.const 4)) (i32.const 64))))))
        (if (i32.gt_u (local.get $offset) (i32.const 0xffff))
          (then
            (i32.store8 (local.get $out) (i32.or
              (i32.shl (i32.sub (local.get $part) (i32.const 1)) (i32.const 2)) (i32.const 3)))
            (i32.store offset=1 (local.get $out) (local.get $offset))
            (local.set $out (i32.add (local.get $out) (i32.const 5))))
          (else
            (i32.store8 (local.get $out) (i32.or
              (i32.shl (i32.sub (local.get $part) (i32.const 1)) (i32.const 2)) (i32.const 2)))
            (i32.store16 offset=1 (local.get $out) (local.get $offset))
            (local.set $out (i32.add (local.get $out) (i32.const 3)))))
        (local.set $length (i32.sub (local.get $length) (local.get $part)))
        (if (i32.eqz (local.get $length)) (then (return (local.get $out))))
        (br_if $copies (i32.eqz (local.get $mode)))))
    ;; A repeat is a copy of kind 1 with offset 0. Its tag holds length - 4 if that is below 5.
    ;; Otherwise it holds 5 to 7, and one to three bytes follow. The longest is 0x101_0003 bytes.
    (loop $repeats
      (local.set $code (select (local.get $length) (i32.const 0x100_ffff)
        (i32.le_u (local.get $length) (i32.const 0x101_0003))))
      (local.set $length (i32.sub (local.get $length) (local.get $code)))
      (local.set $code (i32.sub (local.get $code) (i32.const 4)))
      (if (i32.lt_u (local.get $code) (i32.const 5)) (then
        (i32.store8 (local.get $out)
          (i32.or (i32.shl (local.get $code) (i32.const 2)) (i32.const 1)))
        (i32.store8 offset=1 (local.get $out) (i32.const 0))
        (local.set $out (i32.add (local.get $out) (i32.const 2))))
      (else (if (i32.lt_u (local.get $code) (i32.const 0x104)) (then
        (i32.store8 (local.get $out) (i32.const 0x15))
        (i32.store8 offset=1 (local.get $out) (i32.const 0))
        (i32.store8 offset=2 (local.get $out) (i32.sub (local.get $code) (i32.const 4)))
        (local.set $out (i32.add (local.get $out) (i32.const 3))))
      (else (if (i32.lt_u (local.get $code) (i32.const 0x1_0100)) (then
        (i32.store8 (local.get $out) (i32.const 0x19))
        (i32.store8 offset=1 (local.get $out) (i32.const 0))
        (i32.store16 offset=2 (local.get $out) (i32.sub (local.get $code) (i32.const 0x100)))
        (local.set $out (i32.add (local.get $out) (i32.const 4))))
      (else
        (i32.store8 (local.get $out) (i32.const 0x1d))
        (i32.store8 offset=1 (local.get $out) (i32.const 0))
        (i32.store offset=2 (local.get $out) (i32.sub (local.get $code) (i32.const 0x1_0000)))
        (local.set $out (i32.add (local.get $out) (i32.const 5)))))))))
      (br_if $repeats (local.get $length)))
    (local.get $out))

  ;; The greedy encoder: it takes the first match that its table offers. Returns the length of the
  ;; block. The input before $written is encoded already.
  (func $encode (export "e") (param $length i32) (param $mayRepeat i32) (result i32)
    (local $out i32) (local $at i32) (local $limit i32) (local $skip i32) (local $word i32)
    (local $slot i32) (local $candidate i32) (local $written i32) (local $end i32)
    (local $offset i32) (local $difference i64)
    ;; A block begins with the decoded length as a varint.
    (local.set $out (i32.const 5_325_056 (;output;)))
    (local.set $word (local.get $length))
    (block $last (loop $varint
      (br_if $last (i32.lt_u (local.get $word) (i32.const 0x80)))
      (i32.store8 (local.get $out) (i32.or (local.get $word) (i32.const 0x80)))
      (local.set $out (i32.add (local.get $out) (i32.const 1)))
      (local.set $word (i32.shr_u (local.get $word) (i32.const 7)))
      (br $varint)))
    (i32.store8 (local.get $out) (local.get $word))
    (local.set $out (i32.add (local.get $out) (i32.const 1)))
    (local.set $written (i32.const 81_920 (;input;)))
    (local.set $end (i32.const 8_192 (;table;)))
    ;; Up to 16 bytes are one literal, and no match is looked for in the last 8 bytes.
    (if (i32.gt_u (local.get $length) (i32.const 16)) (then
      (loop $clear
        (v128.store (local.get $end) (v128.const i64x2 0 0))
        (v128.store offset=16 (local.get $end) (v128.const i64x2 0 0))
        (local.set $end (i32.add (local.get $end) (i32.const 32)))
        (br_if $clear (i32.lt_u (local.get $end) (i32.const 73_728 (;end of the table;)))))
      (local.set $limit (i32.add (i32.const 81_912 (;input - 8;)) (local.get $length)))
      (local.set $at (i32.const 81_921 (;input + 1;)))
      (local.set $skip (i32.const 32))
      (block $done (loop $search
        (br_if $done (i32.ge_u (local.get $at) (local.get $limit)))
        (local.set $word (i32.load (local.get $at)))
        (local.set $slot (i32.shl
          (i32.shr_u (i32.mul (local.get $word) (i32.const 0x9e3779b1)) (i32.const 18))
          (i32.const 2)))
        (local.set $candidate (i32.load offset=8_192 (local.get $slot)))
        (i32.store offset=8_192 (local.get $slot) (local.get $at))
        (if (i32.and (i32.ne (local.get $candidate) (i32.const 0))
                     (i32.eq (i32.load (local.get $candidate)) (local.get $word))) (then
          (local.set $offset (i32.sub (local.get $at) (local.get $candidate)))
          (local.set $end (i32.add (local.get $at) (i32.const 4)))
          ;; Extend the match backwards, over input that is not written yet.
          (block $extended (loop $backwards
            (br_if $extended (i32.le_u (local.get $at) (local.get $written)))
            (br_if $extended
              (i32.le_u (local.get $at) (i32.add (local.get $offset) (i32.const 81_920 (;input;)))))
            (br_if $extended (i32.ne
              (i32.load8_u (i32.sub (local.get $at) (i32.const 1)))
              (i32.load8_u (i32.sub (i32.sub (local.get $at) (i32.const 1)) (local.get $offset)))))
            (local.set $at (i32.sub (local.get $at) (i32.const 1)))
            (br $backwards)))
          ;; Extend it forwards as $matchLength does. Meanwhile $limit is the end of the input.
          (local.set $limit (i32.add (i32.const 81_920 (;input;)) (local.get $length)))
          (block $extended
            (loop $eights
              (if (i32.le_u (i32.add (local.get $end) (i32.const 8)) (local.get $limit)) (then
                (local.set $difference (i64.xor (i64.load (local.get $end))
                  (i64.load (i32.sub (local.get $end) (local.get $offset)))))
                (if (i64.eqz (local.get $difference)) (then
                  (local.set $end (i32.add (local.get $end) (i32.const 8)))
                  (br $eights)))
                (local.set $end (i32.add (local.get $end)
                  (i32.wrap_i64 (i64.shr_u (i64.ctz (local.get $difference)) (i64.const 3)))))
                (br $extended))))
            (loop $bytes
              (br_if $extended (i32.ge_u (local.get $end) (local.get $limit)))
              (br_if $extended (i32.ne (i32.load8_u (local.get $end))
                (i32.load8_u (i32.sub (local.get $end) (local.get $offset)))))
              (local.set $end (i32.add (local.get $end) (i32.const 1)))
              (br $bytes)))
          (local.set $limit (i32.sub (local.get $limit) (i32.const 8)))
          (local.set $out (call $writeLiteral (local.get $out) (local.get $written)
            (i32.sub (local.get $at) (local.get $written))))
          (local.set $out (call $writeMatch (local.get $out) (local.get $offset)
            (i32.sub (local.get $end) (local.get $at)) (local.get $mayRepeat)))
          (local.set $written (local.get $end))
          (local.set $at (local.get $end))
          (local.set $skip (i32.const 32))
          (br $search)))
        ;; The step grows after each 32 misses, so input that does not shrink costs little.
        (local.set $at (i32.add (local.get $at) (i32.shr_u (local.get $skip) (i32.const 5))))
        (local.set $skip (i32.add (local.get $skip) (i32.const 1)))
        (br $search)))))
    (i32.sub
      (call $writeLiteral (local.get $out) (local.get $written)
        (i32.sub (i32.add (i32.const 81_920 (;input;)) (local.get $length)) (local.get $written)))
      (i32.const 5_325_056 (;output;))))

  ;; Decodes the elements from $at to $blockLength of the input into at most $max bytes. Returns
  ;; their number, or -1 for a corrupt block. Every length and offset is checked before it is used.
  (func $decode (export "d") (param $at i32) (param $blockLength i32) (param $max i32) (result i32)
    (local $out i32) (local $inEnd i32) (local $outEnd i32) (local $tag i32)
    (local $n i32) ;; first the kind of an element, then the size of the number that follows
    (local $length i32) (local $offset i32) (local $end i32) (local $from i32)
    (local.set $at (i32.add (local.get $at) (i32.const 81_920 (;input;))))
    (local.set $inEnd (i32.add (local.get $blockLength) (i32.const 81_920 (;input;))))
    (local.set $out (i32.const 5_325_056 (;output;)))
    (local.set $outEnd (i32.add (local.get $max) (i32.const 5_325_056 (;output;))))
    (block $corrupt (loop $elements
      (if (i32.ge_u (local.get $at) (local.get $inEnd)) (then
        (br_if $corrupt (i32.gt_u (local.get $at) (local.get $inEnd)))
        (return (i32.sub (local.get $out) (i32.const 5_325_056 (;output;))))))
      (local.set $tag (i32.load8_u (local.get $at)))
      (local.set $at (i32.add (local.get $at) (i32.const 1)))
      (local.set $n (i32.and (local.get $tag) (i32.const 3)))

      ;; A literal. $length is one too small until it is checked, so that it cannot overflow.
      (if (i32.eqz (local.get $n)) (then
        (local.set $length (i32.shr_u (local.get $tag) (i32.const 2)))
        (if (i32.ge_u (local.get $length) (i32.const 60)) (then
          (local.set $n (i32.sub (local.get $length) (i32.const 59)))
          (br_if $corrupt (i32.gt_u (i32.add (local.get $at) (local.get $n)) (local.get $inEnd)))
          ;; Load four bytes, and keep the first $n.
          (local.set $length (i32.and (i32.load (local.get $at)) (i32.shr_u (i32.const -1)
            (i32.shl (i32.sub (i32.const 4) (local.get $n)) (i32.const 3)))))
          (local.set $at (i32.add (local.get $at) (local.get $n)))))
        (br_if $corrupt (i32.ge_u (local.get $length) (i32.sub (local.get $inEnd) (local.get $at))))
        (br_if $corrupt
          (i32.ge_u (local.get $length) (i32.sub (local.get $outEnd) (local.get $out))))
        (local.set $length (i32.add (local.get $length) (i32.const 1)))
        (local.set $end (i32.add (local.get $out) (local.get $length)))
        (local.set $from (local.get $at))
        (local.set $at (i32.add (local.get $at) (local.get $length)))
        (loop $vectors
          (v128.store (local.get $out) (v128.load (local.get $from)))
          (local.set $from (i32.add (local.get $from) (i32.const 16)))
          (local.set $out (i32.add (local.get $out) (i32.const 16)))
          (br_if $vectors (i32.lt_u (local.get $out) (local.get $end))))
        (local.set $out (local.get $end))
        (br $elements)))

      (if (i32.eq (local.get $n) (i32.const 1))
        ;; A copy of kind 1. Its offset waits in $from, because 0 repeats the last $offset.
        (then
          (br_if $corrupt (i32.ge_u (local.get $at) (local.get $inEnd)))
          (local.set $length (i32.add
            (i32.and (i32.shr_u (local.get $tag) (i32.const 2)) (i32.const 7)) (i32.const 4)))
          (local.set $from (i32.or
            (i32.shl (i32.and (local.get $tag) (i32.const 0xe0)) (i32.const 3))
            (i32.load8_u (local.get $at))))
          (local.set $at (i32.add (local.get $at) (i32.const 1)))
          (if (local.get $from)
            (then (local.set $offset (local.get $from)))
            ;; In a repeat, 9 to 11 mean that the length follows in one to three bytes.
            (else (if (i32.gt_u (local.get $length) (i32.const 8)) (then
              (local.set $n (i32.sub (local.get $length) (i32.const 8)))
              (br_if $corrupt
                (i32.gt_u (i32.add (local.get $at) (local.get $n)) (local.get $inEnd)))
              (local.set $length (i32.and (i32.load (local.get $at)) (i32.shr_u (i32.const -1)
                (i32.shl (i32.sub (i32.const 4) (local.get $n)) (i32.const 3)))))
              (local.set $at (i32.add (local.get $at) (local.get $n)))
              (local.set $length (i32.add (local.get $length) (select
                (i32.const 8)
                (select (i32.const 0x104) (i32.const 0x1_0004)
                  (i32.eq (local.get $n) (i32.const 2)))
                (i32.eq (local.get $n) (i32.const 1))))))))))
        ;; Kinds 2 and 3 have an offset of two and of four bytes.
        (else
          (local.set $n (i32.shl (i32.sub (local.get $n) (i32.const 1)) (i32.const 1)))
          (br_if $corrupt (i32.gt_u (i32.add (local.get $at) (local.get $n)) (local.get $inEnd)))
          (local.set $length (i32.add (i32.shr_u (local.get $tag) (i32.const 2)) (i32.const 1)))
          (local.set $offset (i32.load (local.get $at)))
          (if (i32.eq (local.get $n) (i32.const 2)) (then
            (local.set $offset (i32.and (local.get $offset) (i32.const 0xffff)))))
          (local.set $at (i32.add (local.get $at) (local.get $n)))))

      (br_if $corrupt (i32.eqz (local.get $offset)))
      (br_if $corrupt
        (i32.gt_u (local.get $offset) (i32.sub (local.get $out) (i32.const 5_325_056 (;output;)))))
      (br_if $corrupt (i32.gt_u (local.get $length) (i32.sub (local.get $outEnd) (local.get $out))))
      (local.set $end (i32.add (local.get $out) (local.get $length)))
      (local.set $from (i32.sub (local.get $out) (local.get $offset)))
      ;; A copy may read what it has just written, so no step is longer than the offset.
      (if (i32.ge_u (local.get $offset) (i32.const 16)) (then
        (loop $vectors
          (v128.store (local.get $out) (v128.load (local.get $from)))
          (local.set $from (i32.add (local.get $from) (i32.const 16)))
          (local.set $out (i32.add (local.get $out) (i32.const 16)))
          (br_if $vectors (i32.lt_u (local.get $out) (local.get $end)))))
      (else (if (i32.ge_u (local.get $offset) (i32.const 8)) (then
        (loop $eights
          (i64.store (local.get $out) (i64.load (local.get $from)))
          (local.set $from (i32.add (local.get $from) (i32.const 8)))
          (local.set $out (i32.add (local.get $out) (i32.const 8)))
          (br_if $eights (i32.lt_u (local.get $out) (local.get $end)))))
      (else
        (loop $bytes
          (i32.store8 (local.get $out) (i32.load8_u (local.get $from)))
          (local.set $from (i32.add (local.get $from) (i32.const 1)))
          (local.set $out (i32.add (local.get $out) (i32.const 1)))
          (br_if $bytes (i32.lt_u (local.get $out) (local.get $end))))))))
      (local.set $out (local.get $end))
      (br $elements)))
    (i32.const -1))

  ;; How many bytes from $at up to $inEnd equal those at $from. It compares eight at a time: the
  ;; lowest set bit of their xor lies in the first byte that differs.
  (func $matchLength (param $from i32) (param $at i32) (param $inEnd i32) (result i32)
    (local $start i32) (local $difference i64)
    (local.set $start (local.get $at))
    (block $done (loop $eights
      (br_if $done (i32.gt_u (i32.add (local.get $at) (i32.const 8)) (local.get $inEnd)))
      (local.set $difference (i64.xor (i64.load (local.get $from)) (i64.load (local.get $at))))
      (if (i64.ne (local.get $difference) (i64.const 0)) (then
        (return (i32.sub
          (i32.add (local.get $at)
            (i32.wrap_i64 (i64.shr_u (i64.ctz (local.get $difference)) (i64.const 3))))
          (local.get $start)))))
      (local.set $from (i32.add (local.get $from) (i32.const 8)))
      (local.set $at (i32.add (local.get $at) (i32.const 8)))
      (br $eights)))
    (block $done (loop $bytes
      (br_if $done (i32.ge_u (local.get $at) (local.get $inEnd)))
      (br_if $done (i32.ne (i32.load8_u (local.get $from)) (i32.load8_u (local.get $at))))
      (local.set $from (i32.add (local.get $from) (i32.const 1)))
      (local.set $at (i32.add (local.get $at) (i32.const 1)))
      (br $bytes)))
    (i32.sub (local.get $at) (local.get $start)))

  ;; Makes $at the head of the chain for its four bytes, and returns the place that was the head.
  ;; An address plus $toPlace is its place.
  (func $enter (param $at i32) (param $toPlace i32) (result i32)
    (local $slot i32) (local $before i32) (local $place i32)
    (local.set $slot (i32.shl
      (i32.shr_u (i32.mul (i32.load (local.get $at)) (i32.const 0x9e3779b1)) (i32.const 17))
      (i32.const 2)))
    (local.set $place (i32.add (local.get $at) (local.get $toPlace)))
    (local.set $before (i32.load offset=10_747_904 (;heads;) (local.get $slot)))
    (i32.store offset=10_747_904 (;heads;) (local.get $slot) (local.get $place))
    (i32.store offset=10_878_976 (;chains;)
      (i32.shl (i32.and (local.get $place) (i32.const 0xffff)) (i32.const 2)) (local.get $before))
    (local.get $before))

  ;; Enters $at, and finds its best match at $lastOffset or among $steps places of its chain.
  ;; Returns the bytes that the match saves, or 0. The match is in $foundLength and $foundOffset.
  (func $find (param $at i32) (param $toPlace i32) (param $inEnd i32) (param $lastOffset i32)
    (param $steps i32) (result i32)
    (local $bestGain i32) (local $candidate i32) (local $word i32) (local $length i32)
    (local $gain i32) (local $offset i32) (local $before i32) (local $place i32)
    (local.set $candidate (call $enter (local.get $at) (local.get $toPlace)))
    (local.set $place (i32.add (local.get $at) (local.get $toPlace)))
    (local.set $word (i32.load (local.get $at)))
    ;; A repeat is the cheapest element, and counts as one byte.
    (if (i32.and
          (i32.ne (local.get $lastOffset) (i32.const 0))
          (i32.le_u (local.get $lastOffset) (i32.sub (local.get $at) (i32.const 81_920 (;input;)))))
      (then
        (if (i32.eq (i32.load (i32.sub (local.get $at) (local.get $lastOffset))) (local.get $word))
          (then
            (global.set $foundLength (call $matchLength
              (i32.sub (local.get $at) (local.get $lastOffset)) (local.get $at) (local.get $inEnd)))
            (global.set $foundOffset (local.get $lastOffset))
            (local.set $bestGain (i32.sub (global.get $foundLength) (i32.const 1)))))))
    (block $done (loop $chain
      (local.set $offset (i32.sub (local.get $place) (local.get $candidate)))
      ;; This also rules out empty heads and the places of earlier blocks.
      (br_if $done (i32.gt_u (local.get $offset) (i32.const 0xffff)))
      (if (i32.eq (i32.load (i32.sub (local.get $at) (local.get $offset))) (local.get $word)) (then
        (local.set $length (call $matchLength
          (i32.sub (local.get $at) (local.get $offset)) (local.get $at) (local.get $inEnd)))
        ;; A copy costs three bytes, or two if it can be of kind 1.
        (local.set $gain (i32.sub (local.get $length) (i32.sub (i32.const 3)
          (i32.and (i32.lt_u (local.get $offset) (i32.const 2048))
                   (i32.lt_u (local.get $length) (i32.const 12))))))
        (if (i32.gt_s (local.get $gain) (local.get $bestGain)) (then
          (local.set $bestGain (local.get $gain))
          (global.set $foundLength (local.get $length))
          (global.set $foundOffset (local.get $offset))
          (br_if $done (i32.gt_u (local.get $length) (i32.const 128 (;good enough;))))))))
      (local.set $steps (i32.sub (local.get $steps) (i32.const 1)))
      (br_if $done (i32.eqz (local.get $steps)))
      (local.set $before (i32.load offset=10_878_976 (;chains;)
        (i32.shl (i32.and (local.get $candidate) (i32.const 0xffff)) (i32.const 2))))
      (br_if $done (i32.ge_s (local.get $before) (local.get $candidate)))
      (local.set $candidate (local.get $before))
      (br $chain)))
    (local.get $bestGain))

  ;; The thorough encoder: it takes the match that saves most. Returns the length of the block.
  ;; The input before $written is encoded already, and $next is the next address to enter.
  (func $encodeThoroughly (param $length i32) (param $steps i32) (result i32)
    (local $out i32) (local $n i32) (local $at i32) (local $written i32) (local $inEnd i32)
    (local $limit i32) (local $toPlace i32) (local $lastOffset i32) (local $gain i32)
    (local $next i32) (local $matched i32) (local $offset i32) (local $end i32)
    (local.set $out (i32.const 5_325_056 (;output;)))
    (local.set $n (local.get $length))
    (block $last (loop $varint
      (br_if $last (i32.lt_u (local.get $n) (i32.const 0x80)))
      (i32.store8 (local.get $out) (i32.or (local.get $n) (i32.const 0x80)))
      (local.set $out (i32.add (local.get $out) (i32.const 1)))
      (local.set $n (i32.shr_u (local.get $n) (i32.const 7)))
      (br $varint)))
    (i32.store8 (local.get $out) (local.get $n))
    (local.set $out (i32.add (local.get $out) (i32.const 1)))
    ;; Places are compared with their sign, so the count begins anew before it overflows.
    (if (i32.gt_u (global.get $nextPlace) (i32.const 0x7000_0000)) (then
      (memory.fill (i32.const 10_747_904 (;heads;)) (i32.const 0) (i32.const 131_072))
      (global.set $nextPlace (i32.const 65536))))
    (local.set $at (i32.const 81_920 (;input;)))
    (local.set $written (local.get $at))
    (local.set $toPlace (i32.sub (global.get $nextPlace) (local.get $at)))
    (global.set $nextPlace
      (i32.add (global.get $nextPlace) (i32.add (local.get $length) (i32.const 65536))))
    ;; Up to 16 bytes are one literal, and no match is looked for in the last 8 bytes.
    (local.set $inEnd (i32.add (local.get $at) (local.get $length)))
    (local.set $limit (i32.sub (local.get $inEnd) (i32.const 8)))
    (if (i32.le_u (local.get $length) (i32.const 16)) (then (local.set $limit (local.get $at))))
    (block $done (loop $search
      (br_if $done (i32.ge_s (local.get $at) (local.get $limit)))
      (local.set $gain (call $find (local.get $at) (local.get $toPlace) (local.get $inEnd)
        (local.get $lastOffset) (local.get $steps)))
      ;; Without a useful match, the step grows by a byte for each 128 bytes of the literal.
      (if (i32.lt_s (local.get $gain) (i32.const 2)) (then
        (local.set $at (i32.add (local.get $at) (i32.add (i32.const 1)
          (i32.shr_u (i32.sub (local.get $at) (local.get $written)) (i32.const 7)))))
        (br $search)))
      (local.set $matched (global.get $foundLength))
      (local.set $offset (global.get $foundOffset))
      ;; Prefer the match at the next byte as long as it saves at least two bytes more.
      (local.set $next (i32.add (local.get $at) (i32.const 1)))
      (block $chosen (loop $later
        (br_if $chosen (i32.ge_s (local.get $next) (local.get $limit)))
        (br_if $chosen (i32.gt_u (local.get $matched) (i32.const 128 (;good enough;))))
        (br_if $chosen (i32.lt_u (local.get $steps) (i32.const 3)))
        (local.set $n (call $find (local.get $next) (local.get $toPlace) (local.get $inEnd)
          (local.get $lastOffset) (local.get $steps)))
        (local.set $next (i32.add (local.get $next) (i32.const 1)))
        (br_if $chosen (i32.le_s (local.get $n) (i32.add (local.get $gain) (i32.const 1))))
        (local.set $gain (local.get $n))
        (local.set $at (i32.sub (local.get $next) (i32.const 1)))
        (local.set $matched (global.get $foundLength))
        (local.set $offset (global.get $foundOffset))
        (br $later)))
      (local.set $end (i32.add (local.get $at) (local.get $matched)))
      ;; Extend the match backwards, over input that is not written yet.
      (block $extended (loop $backwards
        (br_if $extended (i32.le_u (local.get $at) (local.get $written)))
        (br_if $extended
          (i32.le_u (i32.sub (local.get $at) (i32.const 81_920 (;input;))) (local.get $offset)))
        (br_if $extended (i32.ne
          (i32.load8_u (i32.sub (local.get $at) (i32.const 1)))
          (i32.load8_u (i32.sub (i32.sub (local.get $at) (i32.const 1)) (local.get $offset)))))
        (local.set $at (i32.sub (local.get $at) (i32.const 1)))
        (br $backwards)))
      (local.set $out (call $writeLiteral (local.get $out) (local.get $written)
        (i32.sub (local.get $at) (local.get $written))))
      (local.set $out (call $writeMatch (local.get $out) (local.get $offset)
        (i32.sub (local.get $end) (local.get $at))
        (select (i32.const 2) (i32.const 1) (i32.eq (local.get $offset) (local.get $lastOffset)))))
      (local.set $lastOffset (local.get $offset))
      (local.set $at (local.get $end))
      (local.set $written (local.get $end))
      ;; Enter the places inside the match too, so that later matches can begin there.
      (local.set $end
        (select (local.get $end) (local.get $limit) (i32.lt_s (local.get $end) (local.get $limit))))
      (block $entered (loop $places
        (br_if $entered (i32.ge_s (local.get $next) (local.get $end)))
        (drop (call $enter (local.get $next) (local.get $toPlace)))
        (local.set $next (i32.add (local.get $next) (i32.const 1)))
        (br $places)))
      (br $search)))
    (i32.sub
      (call $writeLiteral (local.get $out) (local.get $written)
        (i32.sub (local.get $inEnd) (local.get $written)))
      (i32.const 5_325_056 (;output;)))))
