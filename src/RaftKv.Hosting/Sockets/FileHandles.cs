using System.Globalization;
using System.Net.Sockets;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// The limit of open files and sockets of this process. Connections must not use the last ones. A thread needs two
/// handles, an assembly one, and the log one for its next segment. If a thread of the pool cannot start for lack of
/// handles, the runtime (.NET 11.0.0) aborts the process, or the pool never runs anything again.
/// </summary>
internal static class FileHandles
{
    /// <summary>The fewest handles with which a node can work. Half of them are for the program itself.</summary>
    public const int Fewest = 256;

    /// <summary>Why a connection is refused.</summary>
    public const string NearlyAllInUse = "nearly all file handles of this process are in use";

    /// <summary>Handles kept for everything that is not a connection.</summary>
    private const int Reserved = 32;

    /// <summary>Handles kept for connections that this process opens, such as those to other members.</summary>
    private const int ReservedForDialled = 32;

    /// <summary>Handles that a node of the largest cluster needs besides its client connections.</summary>
    private const int OtherHandles = 256;

    /// <summary>How many handles this process may have: the soft limit, which .NET raises at startup.</summary>
    public static int Limit { get; } = OperatingSystem.IsLinux() ? ReadLimit() : int.MaxValue;

    /// <summary>
    /// The highest handle number that a dialled connection may have. The system assigns the lowest free number, so a
    /// high number means that nearly all handles are in use.
    /// </summary>
    public static int HighestForDialled => Limit - Reserved;

    /// <summary>The highest handle number that an accepted connection may have.</summary>
    public static int HighestForConnections => HighestForDialled - ReservedForDialled;

    /// <summary>
    /// How many client connections a node may have on all its ports. The remaining handles are for its files, its
    /// spare connections and its connections to the other members.
    /// </summary>
    public static int ForClients => HighestForConnections - OtherHandles;

    /// <summary>The handle number of a connection.</summary>
    public static int Of(Socket socket) =>
        OperatingSystem.IsLinux() ? (int)socket.SafeHandle.DangerousGetHandle() : 0;

    private static int ReadLimit()
    {
        const string limits = "/proc/self/limits";
        const string name = "Max open files";
        if (!File.Exists(limits))
            return int.MaxValue;
        var line = File.ReadLines(limits).FirstOrDefault(each => each.StartsWith(name, StringComparison.Ordinal));
        var soft = line?[name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries)[0];
        return int.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out var limit)
            ? limit
            : int.MaxValue;
    }
}
