using System.Reflection;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftKv.Sim.Programs;

/// <summary>Hooks where TLS and certificates would use real files, or hide what a program sends.</summary>
internal static unsafe class TlsHooks
{
    private const string Shim = "libSystem.Security.Cryptography.Native.OpenSsl";
    private const BindingFlags Any =
        BindingFlags.Static | BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static Witness Witness => Witness.Current;

    private static CertificateStores Stores => Witness.StoresOf(ProgramProcess.Current.Host);

    /// <summary>Replaces the list of <see cref="X509Store.Certificates"/> for a store of the user.</summary>
    public static void UserStoreList(object store, object collection)
    {
        using var outside = HookTable.Leave();
        foreach (var certificate in Stores.OfUser(NameOf(store)))
            ((X509Certificate2Collection)collection).Add(new X509Certificate2(certificate));
    }

    public static void UserStoreAdd(object store, object certificate)
    {
        using var outside = HookTable.Leave();
        var (stored, added) = (Writable(store), CopyOf(certificate));
        if (!added.HasPrivateKey && stored.Contains(added))
            return;
        stored.Remove(added);
        stored.Add(added);
    }

    public static void UserStoreRemove(object store, object certificate)
    {
        using var outside = HookTable.Leave();
        Writable(store).Remove(CopyOf(certificate));
    }

    /// <summary>Returns a store of the user for building a chain.</summary>
    public static object UserStoreForChain(object store)
    {
        using var outside = HookTable.Leave();
        return NativeStack(Stores.OfUser(((DirectoryInfo)Field(store, "_storeDirectoryInfo")).Name));
    }

    /// <summary>Returns the machine's roots and intermediate certificates.</summary>
    public static object MachineStores()
    {
        var pem = Environment.GetEnvironmentVariable("SSL_CERT_FILE") is { } path && File.Exists(path)
            ? File.ReadAllText(path)
            : "";
        using var outside = HookTable.Leave();
        var areRoots = Stores.OfMachine(pem).ToLookup(certificate => certificate.Subject == certificate.Issuer);
        var (roots, intermediates) = (NativeStack(areRoots[true]), NativeStack(areRoots[false]));
        return Activator.CreateInstance(
            typeof(Tuple<,>).MakeGenericType(roots.GetType(), roots.GetType()), roots, intermediates)!;
    }

    /// <summary>Opens a file of the simulated disk for OpenSSL, which can only read it.</summary>
    public static nint CryptoNative_BioNewFile(byte* path, byte* mode)
    {
        if (*mode != 'r' || !File.Exists(FileCalls.Text(path)))
        {
            byte nothing = 0;
            return BioNewFile(&nothing, mode); // fails as for any missing file
        }

        var content = File.ReadAllBytes(FileCalls.Text(path));
        var stream = CreateMemoryBio();
        fixed (byte* bytes = content)
            _ = BioWrite(stream, bytes, content.Length);
        return stream;
    }

    public static int CryptoNative_SslWrite(nint connection, byte* bytes, int length, int* error)
    {
        using (HookTable.Leave())
            Witness.Texts?.Encrypting(new ReadOnlySpan<byte>(bytes, length));
        return SslWrite(connection, bytes, length, error);
    }

    public static int CryptoNative_SslEncrypt(
        nint connection, byte* bytes, int length, byte* records, int room, int* written, int* pending, int* error)
    {
        var count = SslEncrypt(connection, bytes, length, records, room, written, pending, error);
        using var outside = HookTable.Leave();
        Witness.Texts?.Encrypting(new ReadOnlySpan<byte>(bytes, length));
        Witness.Texts?.Encrypted(new ReadOnlySpan<byte>(records, *written));
        return count;
    }

    private static object Field(object owner, string name) => owner.GetType().GetField(name, Any)!.GetValue(owner)!;

    private static string NameOf(object store) => Path.GetFileName((string)Field(store, "_storePath"));

    private static List<X509Certificate2> Writable(object store) => (bool)Field(store, "_readOnly")
        ? throw new CryptographicException("The X509 certificate store is read-only.")
        : Stores.OfUser(NameOf(store));

    /// <param name="certificate">The framework's internal object behind a certificate.</param>
    private static X509Certificate2 CopyOf(object certificate) => (X509Certificate2)Activator.CreateInstance(
        typeof(X509Certificate2), Any, null,
        [certificate.GetType().GetMethod("DuplicateHandles", Any)!.Invoke(certificate, null)], null)!;

    /// <summary>Returns the framework's handle of a list in OpenSSL's memory.</summary>
    private static SafeHandle NativeStack(IEnumerable<X509Certificate2> certificates)
    {
        var stack = (SafeHandle)typeof(X509Chain).Assembly.GetType("Interop+Crypto", throwOnError: true)!
            .GetMethod("NewX509Stack", Any)!.Invoke(null, null)!;
        foreach (var certificate in certificates)
            _ = PushX509StackField(stack, X509UpRef(certificate.Handle));
        return stack;
    }

    [DllImport(Shim, EntryPoint = "CryptoNative_PushX509StackField")]
    private static extern int PushX509StackField(SafeHandle stack, nint certificate);

    [DllImport(Shim, EntryPoint = "CryptoNative_X509UpRef")]
    private static extern nint X509UpRef(nint certificate);

    [DllImport(Shim, EntryPoint = "CryptoNative_BioNewFile")]
    private static extern nint BioNewFile(byte* path, byte* mode);

    [DllImport(Shim, EntryPoint = "CryptoNative_CreateMemoryBio")]
    private static extern nint CreateMemoryBio();

    [DllImport(Shim, EntryPoint = "CryptoNative_BioWrite")]
    private static extern int BioWrite(nint stream, byte* bytes, int length);

    [DllImport(Shim, EntryPoint = "CryptoNative_SslWrite")]
    private static extern int SslWrite(nint connection, byte* bytes, int length, int* error);

    [DllImport(Shim, EntryPoint = "CryptoNative_SslEncrypt")]
    private static extern int SslEncrypt(
        nint connection, byte* bytes, int length, byte* records, int room, int* written, int* pending, int* error);
}
