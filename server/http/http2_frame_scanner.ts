/**
 * Finds the frame boundaries in the bytes of an HTTP/2 client (RFC 9113, section 4.1). The runtime's
 * work depends on the number of frames, whatever their type, so connections are paced by that.
 */

const PREFACE_BYTES = 24;
const LENGTH_BYTES = 3;
/** The type, flags and stream ID. */
const REST_OF_HEADER_BYTES = 6;

export class Http2FrameScanner {
  private bytesToSkip = PREFACE_BYTES;
  private length = 0;
  private lengthBytesSeen = 0;

  /** Consumes `bytes` until `framesMax` frames have started. The caller must pass the rest again. */
  scan(bytes: Uint8Array, framesMax: number): { readonly end: number; readonly frames: number } {
    let end = 0;
    let frames = 0;
    for (;;) {
      const skipped = Math.min(this.bytesToSkip, bytes.length - end);
      this.bytesToSkip -= skipped;
      end += skipped;
      if (end === bytes.length || frames === framesMax) return { end, frames };
      this.length = this.length << 8 | bytes[end++];
      if (++this.lengthBytesSeen < LENGTH_BYTES) continue;
      this.bytesToSkip = REST_OF_HEADER_BYTES + this.length;
      this.length = this.lengthBytesSeen = 0;
      frames++;
    }
  }
}
