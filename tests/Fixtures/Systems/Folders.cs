using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>A program that publishes flushed files by renaming their folder.</summary>
internal static class Folders
{
    public static async Task PublishAsync()
    {
        foreach (var published in Directory.GetDirectories("/data", "published-*"))
            Expect(3, Directory.GetFiles(published).Length, $"files in {published}");
        while (true)
        {
            var id = Guid.NewGuid();
            Directory.CreateDirectory($"/data/work-{id}");
            foreach (var name in "abc")
            {
                await using var file = File.Create($"/data/work-{id}/{name}");
                file.Flush(flushToDisk: true);
            }

            Console.WriteLine(string.Concat(Directory.GetFiles($"/data/work-{id}").Select(Path.GetFileName)));
            Directory.Move($"/data/work-{id}", $"/data/published-{id}");
            await Task.Delay(500);
        }
    }
}
