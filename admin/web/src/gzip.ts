// Unpacks the start of gzip data, which may be cut off.
export interface Start {
  content: Blob;
  isWhole: boolean;
}

const PIECE_BYTES = 16_384; // A piece can unpack to a thousand times its size, all at once.

// Reading a piece takes a task of its own, and so does the end. The unpacked bytes are thus taken before the end of
// cut data fails the stream, which would drop them.
function piecesOf(packed: Blob): ReadableStream<BufferSource> {
  let at = 0;
  const pull = async (controller: ReadableStreamDefaultController<BufferSource>): Promise<void> => {
    const piece = await packed.slice(at, at + PIECE_BYTES).arrayBuffer();
    at += PIECE_BYTES;
    if (piece.byteLength > 0) controller.enqueue(piece);
    else await new Promise((resolve) => setTimeout(resolve)).then(() => controller.close());
  };
  return new ReadableStream({ pull }, { highWaterMark: 0 });
}

// Returns at most `bytesMax` bytes, or nothing if the data is not gzip.
export async function unpacked(packed: Blob, bytesMax: number): Promise<Start | undefined> {
  const reader = piecesOf(packed).pipeThrough(new DecompressionStream("gzip")).getReader();
  const pieces: BlobPart[] = [];
  let isWhole = false;
  try {
    for (let size = 0; size <= bytesMax && !isWhole; ) {
      const { done, value = new Uint8Array() } = await reader.read();
      pieces.push(value);
      size += value.length;
      isWhole = done;
    }
    await reader.cancel();
  } catch {
    if (pieces.length === 0) return undefined;
  }
  return { content: new Blob(pieces).slice(0, bytesMax, packed.type), isWhole };
}
