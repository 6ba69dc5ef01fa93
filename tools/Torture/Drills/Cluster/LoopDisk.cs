using System.Diagnostics;

namespace RaftKv.Torture.Drills;

/// <summary>A file system of its own on a loop device, which can freeze and fill up. Needs Linux and root.</summary>
/// <remarks>
/// A shell mounts and freezes it. That shell thaws and unmounts it at the end of its input, so also if this process is
/// killed.
/// </remarks>
internal sealed class LoopDisk : IDisposable
{
    private const string Script = """
        trap '' HUP INT PIPE TERM
        PATH=$PATH:/usr/sbin
        exec 2>&1
        mkdir "$0" && truncate -s 400M "$0.img" && mkfs.ext4 -q -b 4096 -m 0 "$0.img" || exit
        mount -o loop "$0.img" "$0" || exit
        echo done
        if read -r _; then
            fsfreeze -f "$0" && echo done
            read -r _
            fsfreeze -u "$0"
        fi
        umount -l "$0"
        """;

    private readonly Process _shell;

    /// <param name="path">The mount point, which must not exist.</param>
    public LoopDisk(string path)
    {
        Path = path;
        _shell = Process.Start(new ProcessStartInfo("sh", ["-c", Script, path])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
    }

    public string Path { get; }

    /// <exception cref="NoVerdictException">This user or machine cannot mount it.</exception>
    public Task WaitUntilMountedAsync() => ConfirmAsync("mounted");

    /// <summary>Lets every write hang, until <see cref="Dispose"/>.</summary>
    public async Task FreezeAsync()
    {
        await _shell.StandardInput.WriteLineAsync();
        await ConfirmAsync("frozen");
    }

    /// <summary>Takes all free space.</summary>
    public void Fill()
    {
        for (long bytes = 1 << 28, number = 0; bytes >= 4096; number++)
        {
            try
            {
                var file = System.IO.Path.Combine(Path, $"filler{number}");
                File.OpenHandle(file, FileMode.CreateNew, FileAccess.Write, preallocationSize: bytes).Dispose();
            }
            catch (IOException)
            {
                bytes /= 2;
            }
        }
    }

    /// <summary>Thaws the disk. Call it first, because no signal ends a process that waits for a frozen disk.</summary>
    public void Dispose()
    {
        _shell.StandardInput.Close();
        _shell.WaitForExit();
        _shell.Dispose();
    }

    private async Task ConfirmAsync(string state)
    {
        if (await _shell.StandardOutput.ReadLineAsync() is not "done" and var problem)
            throw new NoVerdictException($"the disk cannot be {state}: {problem}");
    }
}
