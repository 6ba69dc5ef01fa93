using System.Reflection;
using System.Xml.Linq;

namespace RaftKv.Sim;

/// <summary>The way in which a user starts this process, for help texts and hints.</summary>
internal static class ThisProgram
{
    /// <summary>The command of the installed .NET tool; null if this is none.</summary>
    /// <remarks>A tool is packed from the ordinary build. Only the file of its package tells them apart.</remarks>
    public static string? ToolName =>
        Path.Combine(AppContext.BaseDirectory, "DotnetToolSettings.xml") is var file && File.Exists(file)
            ? XDocument.Load(file).Descendants("Command").FirstOrDefault()?.Attribute("Name")?.Value
            : null;

    /// <summary>The file of the main assembly.</summary>
    public static string Location => Assembly.GetEntryAssembly()!.Location;

    /// <summary>The command that starts this program from the current folder.</summary>
    public static string Command => ToolName ?? $"dotnet {Quote(ShortLocation)}";

    private static string ShortLocation =>
        Path.GetRelativePath(".", Location) is var relative && relative.Length < Location.Length ? relative : Location;

    /// <summary>Makes a path one argument of a command that a user may paste into a shell.</summary>
    public static string Quote(string path) =>
        path.All(each => char.IsLetterOrDigit(each) || "/._-+:=@,".Contains(each)
            || each == Path.DirectorySeparatorChar) ? path
        : OperatingSystem.IsWindows() ? $"\"{path}\""
        : $"'{path.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
