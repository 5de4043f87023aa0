import { assertEquals } from "../../lib/testing/assert.ts";
import { columnTracks } from "../../services/console/web/ui/column_tracks.ts";

Deno.test("columnTracks() widens columns while the grid has room, the narrowest content first", () => {
  const columns = [{ id: "name", width: "minmax(100px, 2fr)" }, { id: "lag", width: "80px" }];
  const tracksAt = (gridPx: number) => columnTracks(columns, { name: 150, lag: 120 }, gridPx);
  assertEquals(tracksAt(219), ["minmax(100px, 2fr)", "80px"]);
  assertEquals(tracksAt(269), ["minmax(100px, 2fr)", "120px"]);
  assertEquals(tracksAt(270), ["minmax(150px, 2fr)", "120px"]);
});
