using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// The access control lists of <see cref="PrivateFiles"/> on Windows. They inherit nothing, and allow only the user,
/// the system and the administrators. The last two have the place of Unix's root.
/// </summary>
[SupportedOSPlatform("windows")]
internal static class WindowsAccess
{
    private const InheritanceFlags ToContent = InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit;

    private static readonly WellKnownSidType[] _groupsOfAllUsers =
        [WellKnownSidType.WorldSid, WellKnownSidType.AuthenticatedUserSid, WellKnownSidType.BuiltinUsersSid];

    /// <summary>Creates a private directory. Everything that is created in it inherits its list.</summary>
    public static void CreateDirectory(string path)
    {
        var security = new DirectorySecurity();
        MakePrivate(security, ToContent);
        new DirectoryInfo(path).Create(security);
    }

    /// <summary>Creates an empty private file, unless the file exists.</summary>
    public static void CreateFile(string path)
    {
        if (File.Exists(path))
            return;
        var security = new FileSecurity();
        MakePrivate(security, InheritanceFlags.None);
        using var file = new FileInfo(path).Create(
            FileMode.OpenOrCreate, FileSystemRights.Write, FileShare.Read, bufferSize: 1, FileOptions.None, security);
    }

    /// <summary>
    /// Makes a directory and its content private, unless it has a list of its own already. It keeps its owner's access,
    /// and what an operator has granted to particular accounts on the directory itself.
    /// </summary>
    public static void Restrict(string path)
    {
        try
        {
            var directory = new DirectoryInfo(path);
            var security = directory.GetAccessControl(AccessControlSections.Access | AccessControlSections.Owner);
            if (security.AreAccessRulesProtected)
                return;
            foreach (var everybody in _groupsOfAllUsers)
                security.PurgeAccessRules(new SecurityIdentifier(everybody, null));
            MakePrivate(security, ToContent);
            if (security.GetOwner(typeof(SecurityIdentifier)) is { } owner)
                Allow(security, owner, ToContent);
            directory.SetAccessControl(security);
        }
        catch (Exception failure)
            when (failure is UnauthorizedAccessException or NotSupportedException or InvalidOperationException)
        {
            // Another user decides about the directory, or its file system has no such lists, like FAT.
        }
    }

    private static void MakePrivate(FileSystemSecurity security, InheritanceFlags inheritance)
    {
        using var user = WindowsIdentity.GetCurrent();
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        Allow(security, user.User!, inheritance);
        Allow(security, new SecurityIdentifier(WellKnownSidType.LocalSystemSid, null), inheritance);
        Allow(security, new SecurityIdentifier(WellKnownSidType.BuiltinAdministratorsSid, null), inheritance);
    }

    private static void Allow(FileSystemSecurity security, IdentityReference who, InheritanceFlags inheritance) =>
        security.AddAccessRule(new FileSystemAccessRule(
            who, FileSystemRights.FullControl, inheritance, PropagationFlags.None, AccessControlType.Allow));
}
