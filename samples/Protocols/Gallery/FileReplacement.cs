using System.Text.Json;
using RaftKv.Platform;
using RaftKv.Sim;

namespace Samples;

/// <summary>
/// A file that is replaced by writing a new one and renaming it. The mistake: the directory is not flushed afterwards,
/// so a power loss can undo the rename.
/// </summary>
public sealed class FileReplacement(bool flushesDirectory)
{
    private const string Name = "configuration";

    private sealed record Configuration(int Version, int Limit);

    private sealed record Saved;

    public void Simulate(ScenarioRun run)
    {
        var (sent, confirmed) = (0, 0);
        var server = run.World.AddNode("server", async (node, platform) =>
        {
            var version = (await LoadAsync(platform.Disk))?.Version ?? 0;
            if (version < confirmed)
                run.Fail("a confirmed version stays", $"version {confirmed} was confirmed, but {version} is left");

            var isSaving = false;
            node.Serve<Configuration>(async next =>
            {
                if (isSaving || next.Version <= version)
                    return null;
                isSaving = true;
                await SaveAsync(platform.Disk, next);
                (version, isSaving) = (next.Version, false);
                return new Saved();
            });
        });

        var client = run.World.AddNode("client", _ => { });
        run.Repeat("save", client, TimeSpan.FromMilliseconds(200), async (_, choose) =>
        {
            var next = new Configuration(++sent, choose.Choose("limit", 1000));
            if (await client.AskAsync<Saved>(server, next, TimeSpan.FromMilliseconds(300)) is not null)
                confirmed = Math.Max(confirmed, next.Version);
        });
        run.RunWithFaults(server);
        run.World.RunFor(TimeSpan.FromSeconds(2));
    }

    private static async Task<Configuration?> LoadAsync(IDisk disk)
    {
        using var file = await disk.OpenAsync(Name);
        var stored = new byte[file.Length];
        await file.ReadAsync(0, stored);
        return stored.Length == 0 ? null : JsonSerializer.Deserialize<Configuration>(stored);
    }

    private async Task SaveAsync(IDisk disk, Configuration configuration)
    {
        using (var file = await disk.OpenAsync($"{Name}.new"))
        {
            file.SetLength(0);
            file.Write(0, JsonSerializer.SerializeToUtf8Bytes(configuration));
            await file.FlushAsync();
        }

        await disk.RenameAsync($"{Name}.new", Name);
        if (flushesDirectory)
            await disk.FlushDirectoryAsync();
    }
}
