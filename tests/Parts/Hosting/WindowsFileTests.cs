using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using RaftKv.Hosting;
using RaftKv.Hosting.Disk;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Hosting;

/// <summary>Real files on Windows: other programs may hold them open, but other users cannot read them.</summary>
[SupportedOSPlatform("windows")]
public sealed class WindowsFileTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [WindowsFact]
    public Task No_segment_is_deleted_behind_one_that_is_held() => OnDiskAsync(async disk =>
    {
        string[] segments = [SegmentHeader.FileName(1), SegmentHeader.FileName(2)];
        foreach (var share in (FileShare[])[FileShare.Read, FileShare.ReadWrite])
        {
            var deletions = new DeferredDeletions(disk);
            Array.ForEach(segments, name => File.WriteAllText(_directory.File(name), ""));
            using (Hold(segments[0], share))
            {
                await deletions.DeleteAsync(segments[0]);
                await deletions.DeleteAsync(segments[1]);
                Assert.Equal(segments, await disk.ListAsync());
            }

            await deletions.RetryAsync();
            Assert.Empty(await disk.ListAsync());
        }
    });

    /// <remarks>Whether the name vanishes at once depends on the version of Windows and on the file system.</remarks>
    [WindowsFact]
    public Task A_segment_counts_as_deleted_only_when_its_name_has_vanished() => OnDiskAsync(async disk =>
    {
        var segment = SegmentHeader.FileName(1);
        var deletions = new DeferredDeletions(disk);
        await File.WriteAllTextAsync(_directory.File(segment), "");
        using (Hold(segment, FileShare.ReadWrite | FileShare.Delete))
        {
            await deletions.DeleteAsync(segment);
            await deletions.RetryAsync();
            Assert.Equal(await disk.ListAsync(), deletions.Waiting);
        }

        await deletions.RetryAsync();
        Assert.Empty(deletions.Waiting);
    });

    [WindowsFact]
    public Task A_rename_waits_until_both_files_are_free() => OnDiskAsync(async disk =>
    {
        foreach (var held in (string[])["old", "new"])
        {
            await File.WriteAllTextAsync(_directory.File("old"), "renamed");
            await File.WriteAllTextAsync(_directory.File("new"), "replaced");
            Task rename;
            using (Hold(held, FileShare.ReadWrite))
            {
                rename = disk.RenameAsync("old", "new").AsTask();
                await Task.Delay(200);
                Assert.False(rename.IsCompleted);
            }

            await rename;
            Assert.Equal("renamed", await File.ReadAllTextAsync(_directory.File("new")));
        }
    });

    [WindowsFact]
    public void Other_users_cannot_read_data_keys_or_backups()
    {
        PrivateFiles.CreateDirectory(_directory.File("new"));
        PrivateFiles.Replace(_directory.File("node.key"), "secret");
        PrivateFiles.Prepare(_directory.File("backup"));

        RequirePrivate(new DirectoryInfo(_directory.File("new")).GetAccessControl());
        RequirePrivate(new FileInfo(_directory.File("node.key")).GetAccessControl());
        RequirePrivate(new FileInfo(_directory.File("backup")).GetAccessControl());
    }

    [WindowsFact]
    public void An_existing_data_directory_becomes_private()
    {
        var directory = Directory.CreateDirectory(_directory.File("old"));

        FileDisk.Lock(directory.FullName).Dispose();

        RequirePrivate(directory.GetAccessControl());
    }

    private static void RequirePrivate(FileSystemSecurity security)
    {
        using var user = WindowsIdentity.GetCurrent();
        var allowed = security.GetAccessRules(includeExplicit: true, includeInherited: true, typeof(SecurityIdentifier))
            .Cast<FileSystemAccessRule>()
            .Select(rule => (SecurityIdentifier)rule.IdentityReference)
            .Where(who => !who.IsWellKnown(WellKnownSidType.LocalSystemSid))
            .Where(who => !who.IsWellKnown(WellKnownSidType.BuiltinAdministratorsSid));
        Assert.All(allowed, who => Assert.Equal(user.User, who));
    }

    private FileStream Hold(string name, FileShare share) =>
        new(_directory.File(name), FileMode.Open, FileAccess.Read, share);

    private async Task OnDiskAsync(Func<IDisk, Task> test)
    {
        using var machine = new LocalMachine("test", _directory.Path);
        await machine.RunAsync(async platform =>
        {
            await test(platform.Disk);
            return true;
        });
    }
}
