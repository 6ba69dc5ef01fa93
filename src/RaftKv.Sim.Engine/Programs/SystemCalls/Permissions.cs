using System.Runtime.CompilerServices;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The permissions of files and folders. They forbid nothing, but programs read them, and refuse a folder in which
/// others may write.
/// </summary>
internal static class Permissions
{
    /// <summary>The usual umask: only the owner may write.</summary>
    private const int CreationMask = 0x12;

    private static readonly ConditionalWeakTable<SimFile, StrongBox<int>> _modes = [];

    /// <summary>Returns the file of a name, or the one that stands for its folder; null if the disk has none.</summary>
    public static SimFile? Find(string name) =>
        ProgramProcess.Current.Files.Tree.Find(name) ?? ProgramProcess.Current.Files.Tree.Find($"{name}/");

    /// <param name="file">The file or folder.</param>
    /// <param name="widest">The permissions that a program asks for if it does not care.</param>
    public static int Of(SimFile? file, int widest) =>
        file is not null && _modes.TryGetValue(file, out var mode) ? mode.Value : widest & ~CreationMask;

    public static void Set(SimFile? file, int mode)
    {
        if (file is not null)
            _modes.AddOrUpdate(file, new StrongBox<int>(mode));
    }

    public static void SetOfNew(string name, int mode) => Set(Find(name), mode & ~CreationMask);
}
