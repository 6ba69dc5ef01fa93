using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// Files and directories that only their owner can read, because they contain the keys and values of all clients.
/// </summary>
internal static partial class PrivateFiles
{
    private const UnixFileMode OfFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OfDirectory = OfFile | UnixFileMode.UserExecute;
    private const uint AllOfGroupAndOthers = 0b111_111;

    private static uint? _inheritedMask;

    /// <summary>The mode that the umask allows; <see langword="null"/> if this process has not replaced it.</summary>
    public static UnixFileMode? InheritedMode => (UnixFileMode?)(0b111_111_111 & ~_inheritedMask);

    /// <summary>
    /// Makes every new file of this process private, including logs and histories that libraries write.
    /// </summary>
    public static void ForWholeProcess()
    {
        if (!OperatingSystem.IsWindows())
            _inheritedMask = SetMask(AllOfGroupAndOthers);
    }

    /// <summary>Undoes <see cref="ForWholeProcess"/>, before this process starts a program of the user.</summary>
    public static void EndForWholeProcess()
    {
        if (_inheritedMask is { } mask && !OperatingSystem.IsWindows())
            _ = SetMask(mask);
    }

    /// <summary>Opens a file for reading and writing, without a buffer. Creates it if it is absent.</summary>
    public static FileStream Open(string path, FileShare share, FileOptions how = FileOptions.None)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate,
            Access = FileAccess.ReadWrite,
            Share = share,
            BufferSize = 0,
            Options = how,
        };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = OfFile;
        return new FileStream(path, options);
    }

    /// <summary>Creates a directory and its missing parents durably.</summary>
    public static void CreateDirectory(string path)
    {
        path = Path.GetFullPath(path);
        if (Directory.Exists(path))
            return;
        var parent = Path.GetDirectoryName(path) ?? throw new DirectoryNotFoundException($"There is no drive {path}.");
        CreateDirectory(parent);
        if (OperatingSystem.IsWindows())
            WindowsAccess.CreateDirectory(path);
        else
            Directory.CreateDirectory(path, OfDirectory);
        try
        {
            UnixFile.FlushDirectory(parent);
        }
        catch (UnauthorizedAccessException) when (OperatingSystem.IsWindows())
        {
            // In a folder such as C:\, users may create folders but no files, so they cannot open it for writing.
            UnixFile.FlushDirectory(path);
        }
    }

    /// <summary>
    /// Creates a private file on Windows, where it would otherwise inherit the rights of its folder. Other systems get
    /// that from <see cref="Open"/> or <see cref="ForWholeProcess"/>.
    /// </summary>
    public static void Prepare(string path)
    {
        if (OperatingSystem.IsWindows())
            WindowsAccess.CreateFile(path);
    }

    /// <summary>Replaces a text file atomically: after a crash it has either the old text or the new text.</summary>
    public static void Replace(string path, string text)
    {
        var temporary = path + ".tmp";
        HeldFiles.Delete(temporary);
        Prepare(temporary);
        using (var file = HeldFiles.Open(() => Open(temporary, FileShare.None)))
        {
            file.Write(Encoding.UTF8.GetBytes(text));
            UnixFile.Flush(file.SafeFileHandle, temporary);
        }

        HeldFiles.Rename(temporary, path);
        UnixFile.FlushDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
    }

    /// <summary>Makes a directory and its files private. Earlier versions left them readable for everybody.</summary>
    /// <param name="directory">The directory.</param>
    /// <param name="isOwn">Selects the files by their names. The target of a link stays as it is.</param>
    public static void Restrict(string directory, Func<string, bool> isOwn)
    {
        if (OperatingSystem.IsWindows())
        {
            WindowsAccess.Restrict(directory);
            return;
        }

        Restrict(directory, OfDirectory);
        foreach (var file in Directory.EnumerateFiles(directory))
        {
            if (isOwn(Path.GetFileName(file)) && !File.GetAttributes(file).HasFlag(FileAttributes.ReparsePoint))
                Restrict(file, OfFile);
        }
    }

    [UnsupportedOSPlatform("windows")]
    private static void Restrict(string path, UnixFileMode mode)
    {
        try
        {
            if (File.GetUnixFileMode(path) != mode)
                File.SetUnixFileMode(path, mode);
        }
        catch (UnauthorizedAccessException)
        {
            // Another user owns the file, for example in a container whose volume belongs to root. Leave the decision
            // to that user.
        }
    }

    [LibraryImport("libc", EntryPoint = "umask")]
    private static partial uint SetMask(uint forbidden);
}
