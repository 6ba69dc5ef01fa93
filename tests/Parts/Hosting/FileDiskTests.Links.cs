using RaftKv.Hosting.Disk;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Hosting;

// A job deletes *.log in a node's directory.
public sealed partial class FileDiskTests
{
    [UnixFact]
    public Task A_running_disk_and_the_next_one_get_back_what_they_have_not_deleted() => OnLoop(async () =>
    {
        using (var disk = await WriteAsync(1, 2, 3))
        {
            await disk.DeleteAsync(Segment(1));
            Delete("*.log");
            Assert.Null(await disk.FindLostAsync([(Segment(2), 1), (Segment(3), 1)]));
        }

        Delete("*.log");

        Assert.True(DataPaths.HasData(_directory));
        using (var inspected = await PlainFiles.OfNode(_directory, isReadOnly: true).OpenAsync(Segment(3)))
            Assert.Equal(1, inspected.Length);
        Assert.Equal([Segment(2), Segment(3)], await ListAsync());
        Assert.Equal([3], await File.ReadAllBytesAsync(PathOfSegment(3)));
    });

    [UnixFact]
    public Task Links_do_not_count_after_a_release_without_them_has_run() => OnLoop(async () =>
    {
        (await WriteAsync(1)).Dispose();
        Delete("*.tmp");
        await File.WriteAllBytesAsync(PathOfSegment(2), [2]);

        Delete("*.log");

        Assert.Empty(await ListAsync());
    });

    [UnixFact]
    public Task A_start_replaces_links_that_are_copies_or_outdated() => OnLoop(async () =>
    {
        (await WriteAsync(1, 2)).Dispose();
        Delete("*.tmp");
        Delete("*.log");
        await File.WriteAllBytesAsync(PathOfSegment(2), [7]);

        (await WriteAsync(3)).Dispose();
        Delete("*.log");

        Assert.Equal([Segment(2), Segment(3)], await ListAsync());
        Assert.Equal([7], await File.ReadAllBytesAsync(PathOfSegment(2)));
    });

    private static string Segment(long sequence) => SegmentHeader.FileName(sequence);

    private string PathOfSegment(long sequence) => Path.Combine(_directory, Segment(sequence));

    private void Delete(string pattern) => Array.ForEach(Directory.GetFiles(_directory, pattern), File.Delete);

    private async Task<FileDisk> WriteAsync(params byte[] sequences)
    {
        var disk = new FileDisk(_directory, _loop);
        foreach (var sequence in sequences)
        {
            using var file = await disk.OpenAsync("blank.1.tmp");
            file.Write(0, new[] { sequence });
            await file.FlushAsync();
            await disk.RenameAsync("blank.1.tmp", Segment(sequence));
        }

        return disk;
    }

    private async Task<IReadOnlyList<string>> ListAsync()
    {
        using var disk = new FileDisk(_directory, _loop);
        return await disk.ListAsync();
    }
}
